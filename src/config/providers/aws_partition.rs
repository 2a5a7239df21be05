//! Finds the DNS domains of AWS services, which depend on the region.

/// A partition, as AWS calls a group of regions that share their DNS domains.
#[derive(Clone, Copy, Debug)]
pub(crate) struct AwsPartition {
    /// The domain of the partition's standard endpoints.
    pub domain: &'static str,
    /// The domain of the partition's dual-stack endpoints, which have both IPv4 and IPv6.
    pub dual_stack_domain: &'static str,
}

impl AwsPartition {
    /// The partition of a region, as in `partitions.json` of the AWS SDKs.
    pub(crate) fn for_region(region: &str) -> Self {
        let (domain, dual_stack_domain) = match region.split('-').collect::<Vec<_>>()[..] {
            ["cn", ..] => ("amazonaws.com.cn", "api.amazonwebservices.com.cn"),
            ["eusc", ..] => ("amazonaws.eu", "api.amazonwebservices.eu"),
            ["us", "iso", ..] => ("c2s.ic.gov", "api.aws.ic.gov"),
            ["us", "isob", ..] => ("sc2s.sgov.gov", "api.aws.scloud"),
            ["eu", "isoe", ..] => ("cloud.adc-e.uk", "api.cloud-aws.adc-e.uk"),
            ["us", "isof", ..] => ("csp.hci.ic.gov", "api.aws.hci.ic.gov"),
            _ => ("amazonaws.com", "api.aws"),
        };
        Self { domain, dual_stack_domain }
    }
}
