/* The program of every application: app NAME POD_UID [PORT [NODE UNREADY_NODE]]
 *
 * Like most API clients, it reads the CA only at startup, and it keeps that copy in /tmp/ca.crt. It accepts the connections of
 * a readiness probe on PORT, except on UNREADY_NODE. NAME and POD_UID identify it in the process list of its host. */
#include <fcntl.h>
#include <netinet/in.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sendfile.h>
#include <unistd.h>

/* With code 0, the Job would report that its work is complete. */
static void leave(int number) { _exit(128 + number); }

static int serve(int port) {
  struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(port)};
  int on = 1, server = socket(AF_INET, SOCK_STREAM, 0);
  /* On the host network, the replicas share the port. */
  setsockopt(server, SOL_SOCKET, SO_REUSEPORT, &on, sizeof on);
  if (bind(server, (struct sockaddr *)&address, sizeof address) || listen(server, 16)) return 1;
  for (;;) close(accept(server, NULL, NULL));
}

int main(int count, char **arguments) {
  signal(SIGTERM, leave);
  int ca = open("/var/run/secrets/kubernetes.io/serviceaccount/ca.crt", O_RDONLY);
  if (sendfile(creat("/tmp/ca.crt", 0644), ca, NULL, 1 << 20) <= 0) return 1;
  int is_unready = count > 5 && !strcmp(arguments[4], arguments[5]);
  if (count > 3 && !is_unready) return serve(atoi(arguments[3]));
  for (;;) pause();
}
