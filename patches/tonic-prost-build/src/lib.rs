//! The part of `tonic-prost-build` that etcd-client's build script uses, without `protoc`.
//!
//! The real crate runs `protoc` to parse the `.proto` files. This one has the result, and gives it to the same code
//! generators. `.cargo/protoc` says how to make it again, and does this crate's job in the archive of `cargo package`.

use std::io;

use proc_macro2::TokenStream;
use prost::Message as _;
use prost_types::FileDescriptorSet;

const DESCRIPTORS: &[u8] = include_bytes!("../../../.cargo/etcd-descriptors.bin");

#[must_use]
pub fn configure() -> Builder {
    Builder { has_server: true }
}

pub struct Builder {
    has_server: bool,
}

impl Builder {
    #[must_use]
    pub fn build_server(self, has_server: bool) -> Self {
        Self { has_server }
    }

    /// Writes the code for etcd's API to `OUT_DIR`.
    ///
    /// # Errors
    /// If one of `protos` is not in the descriptors, or the code cannot be written.
    pub fn compile_protos(self, protos: &[&str], _includes: &[&str]) -> io::Result<()> {
        let descriptors = FileDescriptorSet::decode(DESCRIPTORS)?;
        for proto in protos {
            if !descriptors.file.iter().any(|file| proto.ends_with(file.name())) {
                return Err(io::Error::other(format!("{proto} is not in banister's .cargo/etcd-descriptors.bin")));
            }
        }
        let mut config = prost_build::Config::new();
        config.type_attribute(".", "#[allow(clippy::all)]");
        config.service_generator(Box::new(self));
        config.compile_fds(descriptors)
    }
}

impl prost_build::ServiceGenerator for Builder {
    fn generate(&mut self, service: prost_build::Service, code: &mut String) {
        let methods = service.methods.iter().cloned().map(Method).collect();
        let service = Service { parsed: service, methods };
        let generator = tonic_build::CodeGenBuilder::new();
        code.push_str(&generator.generate_client(&service, "super").to_string());
        if self.has_server {
            code.push_str(&generator.generate_server(&service, "super").to_string());
        }
    }
}

/// A service from prost, as tonic wants it.
struct Service {
    parsed: prost_build::Service,
    methods: Vec<Method>,
}

impl tonic_build::Service for Service {
    type Comment = String;
    type Method = Method;

    fn name(&self) -> &str {
        &self.parsed.name
    }

    fn package(&self) -> &str {
        &self.parsed.package
    }

    fn identifier(&self) -> &str {
        &self.parsed.proto_name
    }

    fn methods(&self) -> &[Method] {
        &self.methods
    }

    fn comment(&self) -> &[String] {
        &self.parsed.comments.leading
    }
}

/// A method from prost, as tonic wants it.
struct Method(prost_build::Method);

impl tonic_build::Method for Method {
    type Comment = String;

    fn name(&self) -> &str {
        &self.0.name
    }

    fn identifier(&self) -> &str {
        &self.0.proto_name
    }

    fn codec_path(&self) -> &'static str {
        "tonic_prost::ProstCodec"
    }

    fn client_streaming(&self) -> bool {
        self.0.client_streaming
    }

    fn server_streaming(&self) -> bool {
        self.0.server_streaming
    }

    fn comment(&self) -> &[String] {
        &self.0.comments.leading
    }

    fn request_response_name(&self, module: &str, _well_known_types: bool) -> (TokenStream, TokenStream) {
        let path = |name: &str| format!("{module}::{name}").parse().expect("prost gives paths of types");
        (path(&self.0.input_type), path(&self.0.output_type))
    }
}
