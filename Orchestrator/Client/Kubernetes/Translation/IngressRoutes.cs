using Orchestrator.Client.Kubernetes.Schema;
using Orchestrator.Client.Stacks.Reading;
using Orchestrator.Core.Options;

namespace Orchestrator.Client.Kubernetes.Translation;

/// <summary>Turns the Ingresses of a namespace into the domain options (host and path routes) of workloads.</summary>
internal sealed class IngressRoutes(ObjectSet set, ServiceTranslation[] services, KeyFiles files)
{
    private const string AnyHost = DomainName.Any;

    private readonly OrderedDictionary<string, IngressRoute> _routes = new(StringComparer.Ordinal);

    public void Apply()
    {
        foreach (var ingress in set.All("Ingress"))
            Add(ingress);
        var withTls = BackendsWithTls([.. _routes.Values]);
        var authUrls = new IngressAuthUrls(set.Namespace, _routes.Values.ToLookup(route => route.Host));
        foreach (var group in _routes.Values.GroupBy(route => route.Backend))
        {
            Configure(group.Key, [.. group], withTls.Contains(group.Key));
            IngressOptions.Apply(group.Key, [.. group], authUrls);
        }
    }

    /// <summary>Finds the workloads that need TLS. TLS is set per workload, and workloads that share a host must agree,
    /// so it spreads from a route with TLS to every workload that is connected through shared hosts.</summary>
    private static HashSet<Workload> BackendsWithTls(IngressRoute[] routes)
    {
        var (byHost, byBackend) = (routes.ToLookup(route => route.Host), routes.ToLookup(route => route.Backend));
        var withTls = new HashSet<Workload>();
        var visitedHosts = new HashSet<string> { AnyHost }; // TLS does not propagate through the host "*"
        var pending = new Stack<IngressRoute>(routes.Where(route => route.HasTls));
        while (pending.TryPop(out var route))
            if (withTls.Add(route.Backend))
                foreach (var sibling in byBackend[route.Backend])
                    if (visitedHosts.Add(sibling.Host))
                        byHost[sibling.Host].ToList().ForEach(pending.Push);
        return withTls;
    }

    private static void Configure(Workload workload, IngressRoute[] routes, bool isSecure)
    {
        var (options, first) = (workload.Options, routes[0]);
        var domains = routes.Select(route => $"{route.Name}={route.Port}");
        options.Set(GatewayOptions.Domains, string.Join(',', domains), first.Field);
        if (!isSecure)
            options.Set(GatewayOptions.Tls, "off", first.Field);
        else if (routes.Any(route => !route.HasTls && route.Host != AnyHost))
            first.Field.Warn($"all hosts of {workload.Source.Name} are served over HTTPS: TLS is set per service");
        if (routes.SelectMany(route => route.Certificate).Distinct().ToArray() is [_, ..] secrets)
            options.Set(GatewayOptions.Certificates, string.Join(',', secrets), first.Field);
    }

    /// <returns>the prefix, without a final slash, and whether it is removed from requests</returns>
    private static (string Prefix, bool IsStripped) ReadPath(Field rule, Field rewrite)
    {
        var path = rule["path"].Text ?? "/";
        if (rule["pathType"].Text == "Exact")
            rule["pathType"].Warn("Exact is served as a prefix, so the paths below it are routed too");
        // For example, the path /api(/|$)(.*) with the rewrite-target /$2 only removes /api.
        (string Suffix, string Target)[] prefixStrippingPatterns =
            [("(/|$)(.*)", "/$2"), ("/?(.*)", "/$1"), ("/(.*)", "/$1")];
        foreach (var (suffix, target) in prefixStrippingPatterns)
            if (path.EndsWith(suffix, StringComparison.Ordinal) && rewrite.Text == target)
                return (path[..^suffix.Length].TrimEnd('/'), true);
        var prefix = (path.EndsWith("/*", StringComparison.Ordinal) ? path[..^1] : path).TrimEnd('/');
        if (rewrite.Text is not (null or "/"))
            rewrite.Error("is not supported: only the removal of a prefix is, with the path /PREFIX(/|$)(.*) and /$2");
        else if (rewrite.Text is not null && prefix.Length > 0)
            rewrite.Warn("only the prefix of the route is removed, and the rest of the path is kept");
        return (prefix, rewrite.Text is not null);
    }

    private void Add(KubernetesObject ingress)
    {
        var spec = ingress.Spec;
        var options = IngressAnnotations.Translate(ingress.Annotations, spec["ingressClassName"], files);
        var tls = spec["tls"].Items.Select(item => (Hosts: item["hosts"].Texts, Secrets: Certificate(item))).ToArray();
        var source = new ParsedIngress(ingress, options, tls);
        // A rule without a host serves "*", which has no certificate. It also serves each TLS host that has no rule.
        string[] ruleHosts = [.. spec["rules"].Items.Select(rule => rule["host"].Text).OfType<string>()];
        string[] otherHosts = [.. tls.SelectMany(item => item.Hosts).Except(ruleHosts), AnyHost];
        if (tls.Length > 0 && ruleHosts.Length == 0 && otherHosts is [AnyHost])
            spec["tls"].Error("a certificate needs a host name: add hosts");
        foreach (var rule in spec["rules"].Items)
            AddPaths(source, rule, rule["host"].Text is { } named ? [named] : otherHosts);
        if (spec["defaultBackend"] is { Exists: true } fallback)
            foreach (var host in ruleHosts.Concat(otherHosts).Where(host => !_routes.ContainsKey(host)))
                AddRoute(source, host, prefix: "", isStripped: false, fallback, fallback);
    }

    private void AddPaths(ParsedIngress source, Field rule, string[] hosts)
    {
        foreach (var path in rule["http"]["paths"].Items)
        {
            var (prefix, isStripped) = ReadPath(path, source.Ingress.Annotations[IngressAnnotations.RewriteTarget]);
            foreach (var host in hosts)
                AddRoute(source, host, prefix, isStripped, path, path["backend"]);
        }
    }

    private void AddRoute(ParsedIngress source, string host, string prefix, bool isStripped, Field field, Field backend)
    {
        if (!IsLiteralRoute(host, prefix, source.Ingress))
            field.Error($"\"{Excerpt.Of(host + prefix)}\" is not a host with a plain path prefix: regular "
                + "expressions are not supported");
        else if (Resolve(backend["service"]) is { } target)
        {
            var withTls = source.Tls.Where(item => host != AnyHost && Covers(item.Hosts, host)).ToArray();
            Register(new IngressRoute(host + prefix, target.Workload, target.Port, field, source.Options)
            {
                AuthUrl = source.Ingress.Annotations[IngressAnnotations.AuthUrl],
                StripsPrefix = isStripped,
                HasTls = withTls.Length > 0,
                Certificate = [.. withTls.SelectMany(item => item.Secrets)],
            });
        }
    }

    private static bool IsLiteralRoute(string host, string prefix, KubernetesObject ingress)
    {
        var name = host + prefix;
        if (prefix is [not '/', ..] || name.AsSpan().ContainsAny(",=\n"))
            return false;
        return GatewayOptions.Domains.Validate(name) is null
            && !(prefix.AsSpan().ContainsAny("+()$") && ingress.Annotations[IngressAnnotations.UseRegex].Exists);
    }

    /// <summary>A route may be repeated with the same settings. The definition with TLS wins.</summary>
    private void Register(IngressRoute route)
    {
        var earlier = _routes.GetValueOrDefault(route.Name);
        if (earlier is not null && !HaveSameSettings(earlier, route))
            route.Field.Error($"the route {route.Name} is already defined differently at {earlier.Field.Location}");
        else if (earlier is null || route.HasTls)
            _routes[route.Name] = route;
    }

    private static bool HaveSameSettings(IngressRoute a, IngressRoute b) =>
        (a.Backend, a.Port, a.StripsPrefix) == (b.Backend, b.Port, b.StripsPrefix)
        && a.Options.Labels.SequenceEqual(b.Options.Labels) && a.AuthUrl.Text == b.AuthUrl.Text;

    private static bool Covers(string[] hosts, string host) =>
        hosts.Length == 0 || hosts.Contains(host) || hosts.Contains($"*.{host[(host.IndexOf('.') + 1)..]}");

    private string[] Certificate(Field tls)
    {
        if (tls["secretName"].Text is not { } name)
            return [];
        if (!files.Has(KeyFiles.Secret, tls["secretName"]))
            tls["secretName"].Warn("the Secret is not defined, so the gateway obtains a certificate itself");
        else if (files.TryUse(KeyFiles.Secret, tls["secretName"], "tls.crt") is { } chain
            && files.TryUse(KeyFiles.Secret, tls["secretName"], "tls.key") is { } key)
            return [chain.Name, key.Name];
        else
            tls["secretName"].Error($"Secret {name} needs the keys tls.crt and tls.key");
        return [];
    }

    private (Workload Workload, uint Port)? Resolve(Field backend)
    {
        var name = backend["name"];
        var (portName, number) = (backend["port"]["name"].Text, backend["port"]["number"].Number);
        var service = Array.Find(services, candidate => candidate.Source.Name == name.Text);
        var port = service?.Ports.FirstOrDefault(p => portName is null ? p.Port == number : p.Name == portName);
        if (service is null)
            set.ReportUnresolved(name, $"there is no Service {Excerpt.Of(name.Text!)}");
        else if (port is null)
            backend["port"].Error($"Service {name.Text} has no port {Excerpt.Of(portName ?? $"{number}")}");
        else if (service.SlotPortName is not null)
            name.Error($"a route leads to all pods of a workload, but Service {name.Text} selects a single pod: use "
                + "the type NodePort to reach that pod");
        else if (service.Backends.Length > 1)
            name.Error($"a route leads to one workload, but Service {name.Text} selects {service.Backends.Length}");
        else if (service.Backends is [var workload] && port.Target is { } target)
            return (workload, target);
        else
            set.ReportUnresolved(name, $"this port of Service {name.Text} leads to no workload");
        return null;
    }

    private sealed record ParsedIngress(
        KubernetesObject Ingress, OptionSet Options, (string[] Hosts, string[] Secrets)[] Tls);
}
