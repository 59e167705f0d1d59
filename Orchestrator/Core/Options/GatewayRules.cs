using Orchestrator.Core.Model;

namespace Orchestrator.Core.Options;

/// <summary>Validates the HTTP proxy's options: domains (like Ingress) and the service mesh's ports. Pure.</summary>
public static class GatewayRules
{
    public const uint HttpPort = 80;

    public static bool UsesProxy(ServiceSpec spec) =>
        GatewayOptions.Domains.IsSet(spec) || HttpOptions.Ports.IsSet(spec);

    public static bool IsProxyOption(string label) =>
        (label.StartsWith("swarmnet.domain", StringComparison.Ordinal)
            || label.StartsWith("swarmnet.http.", StringComparison.Ordinal))
        && ServiceOptions.Find(label) is not null;

    /// <summary>Also includes the options for canary traffic, which need a domain or a mesh port.</summary>
    public static bool DependsOnProxy(string label) =>
        IsProxyOption(label) || CanaryOptions.All.Any(option => option.Label == label);

    public static IEnumerable<string> InvalidLabels(IReadOnlyDictionary<string, string> labels) => labels
        .Where(label => DependsOnProxy(label.Key))
        .Select(label => ServiceOptions.Find(label.Key)!.Validate(label.Value)).OfType<string>();

    /// <param name="spec">with resolved networks</param>
    /// <returns>the first error, or null</returns>
    public static string? Problem(ServiceSpec spec)
    {
        if (!spec.Labels.Keys.Any(IsProxyOption))
            return null;
        var (hasDomain, hasPort) = (GatewayOptions.Domains.IsSet(spec), HttpOptions.Ports.IsSet(spec));
        if (!hasDomain && MissingPrerequisite(spec, GatewayOptions.All, "--domain") is { } withoutDomain)
            return withoutDomain;
        if (!hasDomain && !hasPort)
            return MissingPrerequisite(spec, HttpOptions.All, "--domain or --http-port");
        return ReachabilityProblem(spec, hasDomain ? GatewayOptions.Domains : HttpOptions.Ports)
            ?? (hasPort ? MeshProblem(spec, hasDomain) : null)
            ?? (hasDomain ? RouteProblem(spec) : null);
    }

    private static string? MissingPrerequisite(ServiceSpec spec, ServiceOption[] options, string needed) =>
        options.Where(option => option.IsSet(spec)).ToArray() is [var first, ..] set
            ? $"{first.Flag} (label {first.Label}) requires {needed}: add one, or remove the options that depend on it "
                + $"({string.Join(' ', set.Select(option => $"--label-rm {option.Label}"))})"
            : null;

    private static string? ReachabilityProblem(ServiceSpec spec, ServiceOption option)
    {
        if (spec.Mode.IsJob)
            return $"{option.Flag} cannot be used with a job, whose tasks end: use mode replicated or global";
        if (spec.Template.Networks.FirstOrDefault(attachment => NodeNetworks.Has(attachment.Network)) is { } local)
            return $"{option.Flag} cannot be used on the node-local network {local.Network}, where the proxy cannot "
                + "reach the tasks: use an overlay network" + (option == HttpOptions.Ports ? "" : ", or no network");
        return Dependencies.Of(spec).Where(dependency => dependency.Network)
            .Select(source => $"{option.Flag} cannot be used with --network-from, because the tasks have no address "
                + $"of their own: set it on service {source.Service}, with this service's port")
            .FirstOrDefault();
    }

    private static string? MeshProblem(ServiceSpec spec, bool hasDomain)
    {
        if (spec.Endpoint?.Mode == EndpointMode.DnsRoundRobin)
            return "--http-port cannot be used with endpoint mode dnsrr, whose callers bypass the mesh: use "
                + "--endpoint-mode vip" + (hasDomain ? ", or --domain-port instead" : "");
        if (spec.Template.Networks.IsEmpty && !hasDomain)
            return "--http-port requires a network on which other services can call this one: add --network";
        return null;
    }

    private static string? RouteProblem(ServiceSpec spec)
    {
        var domains = GatewayOptions.Domains.Of(spec);
        if (FirstDuplicate(GatewayOptions.RoutesOf(spec).Select(GatewayOptions.NameOf)) is { } duplicate)
            return $"route {duplicate} is listed twice in --domain and --domain-redirect: remove one of the two";
        if (domains is [var first, ..] && DomainName.IsWildcard(first.Host)
            && GatewayOptions.Redirects.Of(spec).FirstOrDefault(route => route.RedirectTo.Length == 0) is { } redirect)
            return $"--domain-redirect {redirect.Host} would lead to the first domain, {first.Host}, which is a "
                + $"wildcard: name the target, as in {redirect.Host}=HOST";
        var headerNames = GatewayOptions.Headers.Of(spec).Select(header => header.Name);
        if (FirstDuplicate(headerNames, StringComparer.OrdinalIgnoreCase) is { } repeated)
            return $"header {repeated} is listed twice in {GatewayOptions.Headers.Label}: list it once, with its "
                + "values separated by commas";
        if (RouteOverrides.IsSetOn(spec, DomainName.Any, GatewayOptions.BasicAuth)
            && GatewayOptions.Tls.Of(spec) != TlsMode.Off && domains.Any(route => route.Host == DomainName.Any))
            return "the domain * is served over plain HTTP, where passwords would be unencrypted: name the hosts";
        if (GatewayOptions.StripPrefix.Of(spec) && domains.All(route => route.Path.Length == 0))
            return "--domain-strip-prefix requires a domain with a path, such as example.com/api";
        return null;
    }

    private static string? FirstDuplicate(IEnumerable<string> names, StringComparer? comparer = null) =>
        names.CountBy(name => name, comparer).FirstOrDefault(count => count.Value > 1).Key;
}
