//! rskafka. `../operations.py` says how such a program is called.

use std::{env, error::Error, sync::Arc};

use rskafka::client::{Client, ClientBuilder, Credentials, SaslConfig};
use rustls::pki_types::{pem::PemObject, CertificateDer};
use rustls::{ClientConfig, RootCertStore};

type Outcome = Result<(), Box<dyn Error>>;

#[tokio::main(flavor = "current_thread")]
async fn main() {
    let mut arguments = env::args().skip(1);
    let brokers = arguments.next().expect("addresses are needed").split(',').map(String::from).collect();
    let client = connect(brokers).await;
    let mut all_done = true;
    for name in arguments {
        let outcome = match (&client, name.as_str()) {
            (_, "topics" | "create") => match &client {
                Ok(client) => done(client, &name).await,
                Err(error) => Err(error.to_string().into()),
            },
            _ => {
                println!("lacks");
                all_done = false;
                continue;
            }
        };
        match outcome {
            Ok(()) => println!("done"),
            Err(error) => {
                println!("failed {}", error.to_string().replace('\n', " "));
                all_done = false;
            }
        }
    }
    std::process::exit(if all_done { 0 } else { 1 });
}

async fn done(client: &Client, name: &str) -> Outcome {
    if name == "topics" {
        client.list_topics().await?;
    } else {
        client.controller_client()?.create_topic("orders", 1, 1, 30_000).await?;
    }
    Ok(())
}

async fn connect(brokers: Vec<String>) -> Result<Client, Box<dyn Error>> {
    let mut builder = ClientBuilder::new(brokers);
    if let Ok(file) = env::var("CA_FILE") {
        let mut roots = RootCertStore::empty();
        for one in CertificateDer::pem_file_iter(file)? {
            roots.add(one?)?;
        }
        // rskafka itself chooses what is behind this.
        #[allow(deprecated)]
        let trust = ClientConfig::builder().with_root_certificates(roots).with_no_client_auth();
        builder = builder.tls_config(Arc::new(trust));
    }
    if let (Ok(user), Ok(password)) = (env::var("SASL_USER"), env::var("SASL_PASSWORD")) {
        builder = builder.sasl_config(SaslConfig::ScramSha512(Credentials::new(user, password)));
    }
    Ok(builder.build().await?)
}
