using System.Globalization;
using Orchestrator.Client.Stacks.Reading;
using Orchestrator.Core.Options;

namespace Orchestrator.Client.Stacks.Planning;

/// <summary>Validates a service's HTTP routing and allow-list labels, and resolves the stack's names in them.</summary>
internal static class ServiceDomains
{
    private const string Labels = "deploy.labels";
    private const string Annotations = "annotations";
    private const string Expose = "expose";

    public static ImmutableSortedDictionary<string, string> ResolveLabels(
        ServiceSpecDto spec, Section service, Stack stack)
    {
        var labels = spec.Labels!.ToImmutableSortedDictionary(StringComparer.Ordinal);
        // An error, not a warning: a site would be deployed without its password or allow-list.
        foreach (var (label, text) in spec.TaskTemplate!.ContainerSpec!.Labels!)
            if ((GatewayRules.IsProxyOption(label) || label == NetworkPolicyOptions.AllowFrom.Label)
                && labels.GetValueOrDefault(label) != text)
                service.Error("labels", $"{label} has no effect as a container label: move it to {Labels}");
        if (service.Find(Annotations) is { } annotations)
            foreach (var entry in ShortForms.Pairs(annotations)?.Entries ?? [])
                if (IneffectiveLabels.IsOwn(entry.Key) && !labels.ContainsKey(entry.Key))
                    service.Error(Annotations, $"{Excerpt.Of(entry.Key)} has no effect here: move it to {Labels}");
        // Validate now: a single service cannot be previewed while the network or secret of these labels is new.
        foreach (var problem in GatewayRules.InvalidLabels(labels))
            service.Error(Labels, problem);
        labels = RenameCallers(GatewayOptions.RenameSecrets(labels, stack.Secrets.NameInCluster), stack);
        labels = GatewayOptions.RenameConfigs(labels, stack.Configs.NameInCluster);
        labels = GatewayOptions.RenameServices(
            labels, name => stack.Services.Defines(name) ? stack.Naming.HostNameOf(name) : name);
        CheckPasswords(labels, service, stack);
        CheckRoutes(labels, service, stack);
        return WithExposedPort(labels, spec, service);
    }

    /// <summary>Replaces the Compose service names in the allow-list with their names in the cluster.</summary>
    private static ImmutableSortedDictionary<string, string> RenameCallers(
        ImmutableSortedDictionary<string, string> labels, Stack stack)
    {
        if (NetworkPolicyOptions.AllowFrom.Read(labels) is not { IsEmpty: false } callers)
            return labels;
        var renamed = callers.Select(caller =>
            caller is { Namespace: null, IsNone: false } && stack.Services.Defines(caller.Service)
                ? caller with { Service = stack.Naming.HostNameOf(caller.Service) }
                : caller);
        return labels.SetItem(NetworkPolicyOptions.AllowFrom.Label, string.Join(',', renamed));
    }

    /// <summary>Validates htpasswd files early: the managers see a new secret only during the deployment.</summary>
    private static void CheckPasswords(ImmutableSortedDictionary<string, string> labels, Section service, Stack stack)
    {
        foreach (var name in GatewayOptions.PasswordFilesOf(labels).Distinct())
            if (stack.Secrets.Planned.FirstOrDefault(f => f.Name == name)?.Request?.Data is { IsEmpty: false } data
                && HtpasswdFile.Problem(data.Span) is { } problem)
                service.Error(Labels, $"{GatewayOptions.BasicAuth.Label}: secret {name}: {problem}");
    }

    /// <summary>Finds route conflicts within the stack, which the managers would see only mid-deployment.</summary>
    private static void CheckRoutes(ImmutableSortedDictionary<string, string> labels, Section service, Stack stack)
    {
        var tls = GatewayOptions.Tls.Read(labels);
        foreach (var route in GatewayOptions.Domains.Read(labels).Concat(GatewayOptions.Redirects.Read(labels)))
        {
            var name = GatewayOptions.NameOf(route);
            if (!stack.RouteOwners.TryAdd(name, service.Path))
                service.Error(Labels, $"route {name} is already used by {stack.RouteOwners[name]}");
            else if (!stack.TlsModes.TryAdd(route.Host, tls) && stack.TlsModes[route.Host] != tls)
                service.Error(Labels, $"services that share the host {route.Host} need the same "
                    + GatewayOptions.Tls.Label);
        }
    }

    /// <summary>Takes the gateway's target port from <c>expose</c>: its only port, or else 80. These take
    /// precedence: ports in the domains, the port label, a single HTTP port, and a single published port.</summary>
    private static ImmutableSortedDictionary<string, string> WithExposedPort(
        ImmutableSortedDictionary<string, string> labels, ServiceSpecDto spec, Section service)
    {
        var domains = GatewayOptions.Domains.Read(labels);
        if (domains.IsEmpty)
        {
            service.Find(Expose); // services on the same network reach each other on all ports
            return labels;
        }
        int[] exposed = [.. service.Texts(Expose).SelectMany(text => TcpPorts(text, service)).Distinct()];
        if (exposed.Length == 0)
            return labels;
        var published = (spec.EndpointSpec?.Ports ?? []).Where(port => port.Protocol is null or "tcp");
        var isExplicit = domains.All(route => route.Port > 0) || labels.ContainsKey(GatewayOptions.Port.Label);
        if (isExplicit || HttpOptions.Ports.Read(labels).Length == 1)
            return labels;
        if (published.Select(port => (int?)port.TargetPort).Distinct().ToArray() is [{ } target])
        {
            if (!exposed.Contains(target))
                service.Warning(Expose, $"the domain leads to the published port {target}: to choose another, set "
                    + $"{GatewayOptions.Port.Label} in {Labels}");
            return labels;
        }
        var chosen = exposed is [var only] ? only : Array.Find(exposed, port => port == GatewayRules.HttpPort);
        if (chosen > 0)
            return labels.SetItem(GatewayOptions.Port.Label, chosen.ToString(CultureInfo.InvariantCulture));
        service.Error(Expose, $"several ports could serve the domain: set {GatewayOptions.Port.Label} in {Labels}");
        return labels;
    }

    /// <returns>for a range, only its two ends, which suffice to show that there are several ports</returns>
    private static int[] TcpPorts(YamlText text, Section service)
    {
        var parts = text.Text.Split('/');
        int[] ports = [.. parts[0].Split('-').Select(OptionTypes.ParsePort)];
        if (ports.Length <= 2 && !ports.Contains(0) && parts is [_] or [_, "tcp" or "udp" or "sctp"])
            return parts is [_] or [_, "tcp"] ? ports : [];
        service.Error(Expose, $"\"{Excerpt.Of(text.Text)}\": expected a port, such as 8080 or 8080/tcp", text.Location);
        return [];
    }
}
