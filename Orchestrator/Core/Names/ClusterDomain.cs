using Orchestrator.Core.Model;

namespace Orchestrator.Core.Names;

/// <summary>The DNS zone of the cluster, with the names that Kubernetes uses.</summary>
public static class ClusterDomain
{
    public const string Zone = "cluster.local";

    /// <summary><c>NAME.NAMESPACE</c> of the DNS server, which proxies have in their resolver setting.</summary>
    public const string DnsServer = "kube-dns.kube-system";

    /// <param name="ns">the namespace's name as stored</param>
    public static string FullName(string name, string ns) => $"{name}.{Namespaces.FromStored(ns)}.svc.{Zone}";
}
