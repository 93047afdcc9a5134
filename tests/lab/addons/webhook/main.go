// Command webhook is a validating admission webhook. It rejects each ConfigMap whose key "verdict" is "reject".
package main

import (
	"encoding/json"
	"log"
	"net/http"
)

// review holds the fields of an AdmissionReview that the webhook reads.
type review struct {
	Request struct {
		UID    string
		Object struct{ Data map[string]string }
	}
}

type object = map[string]any

func validate(w http.ResponseWriter, r *http.Request) {
	var in review
	if err := json.NewDecoder(r.Body).Decode(&in); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	allowed := in.Request.Object.Data["verdict"] != "reject"
	response := object{"uid": in.Request.UID, "allowed": allowed}
	if !allowed {
		response["status"] = object{"code": http.StatusForbidden, "message": "the ConfigMap has the verdict reject"}
	}
	w.Header().Set("Content-Type", "application/json")
	out := object{"apiVersion": "admission.k8s.io/v1", "kind": "AdmissionReview", "response": response}
	if err := json.NewEncoder(w).Encode(out); err != nil {
		log.Print(err)
	}
}

func main() {
	http.HandleFunc("/validate", validate)
	log.Fatal(http.ListenAndServeTLS(":8443", "/tls/tls.crt", "/tls/tls.key", nil))
}
