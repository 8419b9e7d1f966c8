//! Arguments of `covey address`.

use std::{net::Ipv4Addr, path::PathBuf};

use clap::{Args, Subcommand, value_parser};
use covey_types::Name;

use super::pair;

#[derive(Debug, Subcommand)]
pub(crate) enum AddressVerb {
    /// Give your cluster, or one stack, an IP address that fails over
    ///
    /// At the cluster's address, devices reach your web services. Give a stack its own address if it
    /// needs UDP or its clients' real addresses, as a DNS filter or your own reverse proxy does.
    /// Only computers with Linux can hold an address.
    #[command(after_help = "Examples:\n  covey address set 192.168.1.250\n  \
        covey address set 192.168.1.251 --stack pihole")]
    Set {
        /// Free IPv4 address in your home network, outside your router's DHCP range
        #[arg(value_parser = single_ip)]
        ip: Ipv4Addr,
        /// Give the address to this stack instead of the cluster
        #[arg(long, value_name = "STACK")]
        stack: Option<Name>,
    },
    /// Remove the address of your cluster, or of one stack
    Rm {
        /// Remove the address of this stack instead of the cluster's
        #[arg(long, value_name = "STACK")]
        stack: Option<Name>,
    },
    /// List the DNS providers that Covey supports, and what each one needs
    Providers,
    /// Give your services names under your domain, with a trusted HTTPS certificate
    ///
    /// Covey gets a wildcard certificate from Let's Encrypt, and renews it. You don't have to open a
    /// port to the internet. By running this command, you accept the certificate authority's terms.
    ///
    /// Covey asks for your DNS provider's token. A script can pass the secrets on standard input,
    /// one per line. To change the token or the domain, run the command again.
    #[command(after_help = "Examples:\n  \
        covey address domain home.example.org --provider cloudflare\n  \
        covey address domain home.example.org --provider rfc2136 \\\n    \
        --option server=192.168.1.5 --option key-name=covey < secret.txt")]
    Domain(DomainArgs),
    /// Check that the names under your domain point to your cluster's address
    Check,
    /// Get a new certificate now. Covey renews it by itself, and Let's Encrypt allows five a week
    Renew,
    /// Stop using your domain, and delete its certificate and your DNS provider's token
    RemoveDomain {
        /// Don't ask for confirmation
        #[arg(long, short)]
        yes: bool,
    },
    /// Show a service's address, choose its port, or let the internet reach it
    #[command(after_help = "Examples:\n  covey address service photos --port 2283\n  \
        covey address service photos --internet")]
    Service {
        /// Name of the stack or web service
        #[arg(value_name = "AGENT")]
        name: Name,
        /// Accept visitors from the internet. The service needs a login of its own
        #[arg(long, conflicts_with = "no_internet")]
        internet: bool,
        /// Accept only visitors from your own networks, which is the default
        #[arg(long)]
        no_internet: bool,
        /// Published port of the stack that serves its web page
        #[arg(long, value_parser = value_parser!(u16).range(1..))]
        port: Option<u16>,
    },
}

#[derive(Debug, Args)]
pub(crate) struct DomainArgs {
    /// Domain that you own, or a subdomain such as home.example.org
    pub(crate) domain: String,
    /// Provider of the domain's DNS, from `covey address providers`
    #[arg(long, value_name = "PROVIDER")]
    pub(crate) provider: String,
    /// Setting that the provider needs, but never a secret
    #[arg(long = "option", value_name = "KEY=VALUE", value_parser = pair)]
    pub(crate) options: Vec<(String, String)>,
    /// ACME directory of the certificate authority; by default the one in use, or Let's Encrypt
    #[arg(long, value_name = "URL")]
    pub(crate) acme_url: Option<String>,
    /// PEM file with the root certificate that verifies --acme-url
    #[arg(long, value_name = "FILE", requires = "acme_url")]
    pub(crate) acme_root: Option<PathBuf>,
}

fn single_ip(text: &str) -> Result<Ipv4Addr, &'static str> {
    let Ok(ip) = text.parse() else {
        return Err("expected an IPv4 address such as 192.168.1.250, without /24 or a port");
    };
    Ok(ip)
}
