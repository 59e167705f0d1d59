using Orchestrator.Control.Services;
using Orchestrator.Control.Store;
using Orchestrator.Core.Options;

namespace Orchestrator.Control.Gateway;

/// <summary>Adjusts a service's network policy and proxy options (the labels <c>swarmnet.domain*</c> and
/// <c>swarmnet.http.*</c>) for a rollback. A rollback restores only the task template, but the labels must suit the
/// earlier tasks. As many current labels as possible are kept. Pure.</summary>
internal static class DomainRollback
{
    /// <param name="merged">the current spec with the task template of the restored revision</param>
    public static ServiceSpec Adjust(StateSnapshot state, ServiceRevision restoredRevision, ServiceSpec merged) =>
        WithRemovedDomains(state, restoredRevision, AdjustOptions(state, restoredRevision, merged));

    private static ServiceSpec AdjustOptions(StateSnapshot state, ServiceRevision restoredRevision, ServiceSpec merged)
    {
        if (!merged.Labels.Keys.Any(label => GatewayRules.IsProxyOption(label) || IsNetworkPolicy(label)))
            return merged;
        // Labels can change without new tasks, so several revisions share the restored template. The newest applies.
        var template = TemplateIdentity.Canonical(restoredRevision.Spec);
        var earlierSpec = state.RevisionsOf(restoredRevision.ServiceId)
            .Last(revision => TemplateIdentity.Canonical(revision.Spec).AsSpan().SequenceEqual(template)).Spec;
        // 1. Always restore the ports, paths and access rules.
        var adjusted = RestoreRouting(state, restoredRevision, merged);
        // 2. If the result cannot work, discard it and restore all proxy options, with the canary options.
        if (!ProxyOptionsWork(state, adjusted, earlierSpec))
            adjusted = RestoreLabels(merged, earlierSpec, GatewayRules.DependsOnProxy);
        if (NetworkPolicyWorks(state, adjusted))
            return adjusted;
        // 3. The current network policy cannot work with the earlier tasks, so restore the earlier policy.
        adjusted = RestoreLabels(adjusted, earlierSpec, IsNetworkPolicy);
        // 4. A policy needs an overlay network, which the earlier tasks may have joined only through a proxy option.
        return NetworkPolicyWorks(state, adjusted)
            ? adjusted
            : RestoreLabels(adjusted, earlierSpec, GatewayRules.DependsOnProxy);
    }

    private static ServiceSpec RestoreRouting(StateSnapshot state, ServiceRevision revision, ServiceSpec spec)
    {
        // The earlier tasks' newest spec may have removed their domains, so this prefers one that still has them.
        var routingSource = EffectiveSpecs.NewestSpecOf(state, revision.ServiceId, revision.Number);
        List<ServiceSpec> history = [.. state.RevisionsOf(revision.ServiceId).Select(item => item.Spec)
            .SkipWhile(item => !ReferenceEquals(item, routingSource))];
        if (history is [_, var release, ..] && state.Service(revision.ServiceId) is { } stored)
            spec = new ReleasedRouting(state, stored, routingSource, release).Undo(spec, dropsRoutes: true);
        spec = WithPorts(spec, routingSource);
        if (GatewayOptions.Domains.IsSet(spec) && state.Service(revision.ServiceId) is { } service)
        {
            var withPaths = EarlierPaths.WithRoutes(state, service, spec, routingSource);
            var withHosts = EarlierPaths.WithRoutes(state, service, spec, routingSource, includesHosts: true);
            if (HostsOf(withHosts).Except(HostsOf(withPaths)).Any())
                withHosts = WithCertificatesOf(state, withHosts, routingSource);
            var canServeHosts = RouteAdmission.Check(state, service with { Spec = withHosts }) is null;
            spec = EarlierPaths.WithStripPrefixOf(canServeHosts ? withHosts : withPaths, routingSource);
        }
        return AccessRules.Restore(spec, routingSource, history);
    }

    private static IEnumerable<string> HostsOf(ServiceSpec spec) =>
        GatewayOptions.Domains.Of(spec).Select(route => route.Host);

    /// <summary>Adds the earlier certificates that still exist, which the restored hosts may need.</summary>
    public static ServiceSpec WithCertificatesOf(StateSnapshot state, ServiceSpec spec, ServiceSpec earlier)
    {
        var option = GatewayOptions.Certificates;
        var names = option.Of(spec)
            .Union(option.Of(earlier).Where(name => state.In(spec.Namespace).SecretNamed(name) is not null)).ToList();
        return names.Count == option.Of(spec).Length
            ? spec
            : spec with { Labels = spec.Labels.SetItem(option.Label, string.Join(',', names)) };
    }

    /// <summary>Restores all gateway options if the update of the tasks also removed the last domain.</summary>
    private static ServiceSpec WithRemovedDomains(StateSnapshot state, ServiceRevision restored, ServiceSpec spec)
    {
        if (GatewayOptions.Domains.IsSet(spec) || state.Service(restored.ServiceId) is not { } service
            || state.Revision(service.Id, service.TemplateRevision - 1)?.Spec is not { } before
            || !GatewayOptions.Domains.IsSet(before) || !TemplateIdentity.AreSameVersion(before, restored.Spec)
            || GatewayOptions.Domains.IsSet(state.Revision(service.Id, service.TemplateRevision)!.Spec))
            return spec;
        var withDomains = RestoreLabels(spec, before, GatewayRules.DependsOnProxy);
        return RouteAdmission.Check(state, service with { Spec = withDomains }) is null ? withDomains : spec;
    }

    /// <summary>Restores the ports on which the tasks receive mesh and gateway requests, and backend TLS.</summary>
    private static ServiceSpec WithPorts(ServiceSpec spec, ServiceSpec earlierSpec)
    {
        var bothHaveDomains = GatewayOptions.Domains.IsSet(earlierSpec) && GatewayOptions.Domains.IsSet(spec);
        if (bothHaveDomains || (HttpOptions.Ports.IsSet(earlierSpec) && HttpOptions.Ports.IsSet(spec)))
            spec = RestoreLabels(spec, earlierSpec, label => label == HttpOptions.Ports.Label);
        if (!bothHaveDomains)
            return spec;
        spec = RestoreLabels(
            spec, earlierSpec, label => label == GatewayOptions.Port.Label || label == RouteOptions.BackendTls.Label);
        return WithRoutePorts(WithPerRouteBackendTls(spec, earlierSpec), earlierSpec);
    }

    private static ServiceSpec WithPerRouteBackendTls(ServiceSpec spec, ServiceSpec earlierSpec)
    {
        var (current, earlier) = (RouteOptions.Overrides.Of(spec), RouteOptions.Overrides.Of(earlierSpec));
        return current.Any(IsBackendTls) || earlier.Any(IsBackendTls)
            ? RouteOverrides.WithItems(spec, current.RemoveAll(IsBackendTls).Concat(earlier.Where(IsBackendTls)))
            : spec;

        static bool IsBackendTls(RouteOverride item) => item.Option == RouteOptions.BackendTls;
    }

    /// <summary>Restores the port of each route in the domain label, which is a list of <c>HOST/PATH=PORT</c>. A new
    /// route gets the port of the earlier route that corresponds to it, if there is one.</summary>
    private static ServiceSpec WithRoutePorts(ServiceSpec spec, ServiceSpec earlierSpec)
    {
        var domains = GatewayOptions.Domains;
        var hostAndPathOf = domains.Type.ItemKey!;
        var earlierEntries = EntriesOf(earlierSpec).ToLookup(hostAndPathOf, StringComparer.Ordinal);
        var entries = EntriesOf(spec);
        var restored = Array.ConvertAll(
            entries, entry => earlierEntries[hostAndPathOf(entry)].FirstOrDefault() ?? NewRouteWithEarlierPort(entry));
        if (restored.SequenceEqual(entries))
            return spec;
        return restored.SequenceEqual(EntriesOf(earlierSpec))
            ? RestoreLabels(spec, earlierSpec, label => label == domains.Label) // keeps the label's exact text
            : spec with { Labels = spec.Labels.SetItem(domains.Label, string.Join(',', restored)) };

        string[] EntriesOf(ServiceSpec owner) => OptionTypes.SplitItems(domains.TextIn(owner)!, allowsCommas: false);

        string NewRouteWithEarlierPort(string entry)
        {
            var (hostAndPath, routes) = (hostAndPathOf(entry), domains.Of(spec));
            if (routes.FirstOrDefault(route => GatewayOptions.NameOf(route) == hostAndPath) is not { } added
                || TargetPorts.EarlierRouteOf(added, routes, domains.Of(earlierSpec)) is not { } old
                || old.Port == added.Port)
                return entry;
            return old.Port > 0 ? $"{hostAndPath}={old.Port}" : hostAndPath;
        }
    }

    /// <summary>The options are valid, and no domain needs an ingress network that the earlier tasks lack.</summary>
    private static bool ProxyOptionsWork(StateSnapshot state, ServiceSpec spec, ServiceSpec earlierSpec) =>
        GatewayRules.Problem(spec) is null && RouteAdmission.NetworkProblem(state, spec) is null
        && (!GatewayOptions.JoinsIngressOnlyForDomain(spec) || GatewayOptions.JoinsIngressOnlyForDomain(earlierSpec));

    /// <summary>A node enforces network policies in its overlay router, so the tasks may use only overlays.</summary>
    private static bool NetworkPolicyWorks(StateSnapshot state, ServiceSpec spec) =>
        !OptionRules.Active(spec).Any(NetworkPolicyOptions.All.Contains)
        || (state.NetworksOf(spec) is { IsEmpty: false } overlays
            && spec.Template.Networks.All(joined => overlays.Any(network => network.Id.Value == joined.Network)));

    private static bool IsNetworkPolicy(string label) =>
        ServiceOptions.Find(label) is { } option && NetworkPolicyOptions.All.Contains(option);

    private static ServiceSpec RestoreLabels(
        ServiceSpec spec, ServiceSpec source, Func<string, bool> isRestored) => spec with
    {
        Labels = spec.Labels.RemoveRange(spec.Labels.Keys.Where(isRestored))
            .SetItems(source.Labels.Where(label => isRestored(label.Key))),
    };
}
