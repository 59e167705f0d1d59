using Orchestrator.Client.Commands.Gateway;
using Orchestrator.Client.Commands.Kubernetes;
using Orchestrator.Client.Kubernetes;
using Orchestrator.Client.Stacks;

namespace Orchestrator.Client.Commands.Stacks;

/// <summary>Computes, per namespace, the changes that Kubernetes manifests need. Nothing is applied.</summary>
internal static class ManifestDiff
{
    public static async Task<IReadOnlyList<NamespaceDeploy>> CreateAsync(
        TargetNamespaces targets, string stack, ImmutableArray<Manifest> manifests, bool prunes, CancellationToken ct)
    {
        var states = new Dictionary<string, StackState>(StringComparer.Ordinal);
        var names = manifests.Where(item => !KubeKind.Of(item).IsClusterWide)
            .Select(item => item.Namespace.Length > 0 ? item.Namespace : targets.Current);
        foreach (var name in names.Distinct().Where(targets.Exists))
            states[name] = await targets.ReadStateAsync(name, isDefined: false, ct);
        var gateway = await RouteClient.GatewayPortsAsync(
            targets.In(states.Keys.FirstOrDefault(TargetNamespaces.Default)), ct);
        var plan = ManifestFiles.Plan(targets.In(targets.Current), stack, targets.Current, manifests,
            [.. states.SelectMany(pair => ExistingObjects.In(pair.Key, pair.Value, stack))], gateway);
        var deploys = new List<NamespaceDeploy>();
        foreach (var ns in plan.Namespaces)
        {
            var state = states.GetValueOrDefault(ns.Namespace)
                ?? await targets.ReadStateAsync(ns.Namespace, ns.IsDefined, ct); // IsDefined: in the manifests
            deploys.Add(await DiffNamespaceAsync(targets, ns, state, prunes, ct));
        }
        return deploys;
    }

    private static async Task<NamespaceDeploy> DiffNamespaceAsync(
        TargetNamespaces targets, NamespacePlan ns, StackState state, bool prunes, CancellationToken ct)
    {
        var cli = targets.In(ns.Namespace);
        var release = new HelmRelease(ns, state); // orders the Helm hooks, if the manifests have any
        var releasePlan = release.Plan();
        state = await state.CompareSecretsAsync(cli, releasePlan, ct);
        var deploy = await DiffAndValidateAsync(releasePlan);
        // The plan repeats the last Helm release, but a secret or an image has changed: plan it again as an upgrade.
        if (release.NeedsUpgrade(deploy.Changes))
            deploy = await DiffAndValidateAsync(release.PlanUpgrade(rerunsHooks: true));
        ComposeFiles.Warn(cli, ChartPasswords.Warnings(ns, deploy.Changes));
        return deploy;

        Task<NamespaceDeploy> DiffAndValidateAsync(StackPlan plan) =>
            targets.CheckAsync(ns.Namespace, ns.Quota, plan, state, StackChanges.Diff(plan, state, prunes), ct);
    }
}
