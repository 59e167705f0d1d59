using Orchestrator.Core.Plugins;
using Orchestrator.Manager.Problems;

namespace Orchestrator.Manager.Api.Plugins;

/// <summary>Checks the enabled plugins: on all nodes if this is a manager, otherwise on this node.</summary>
internal static class PluginDiagnosis
{
    private const string Check = "plugins";
    private const int MaxNodes = 10;

    public static async Task<IEnumerable<Finding>> RunAsync(
        ApiContext context, ManagerContext? manager, CancellationToken ct)
    {
        // Local plugins serve this node's --discovery. Supervised ones are cluster-wide: a manager checks them below.
        var local = (context.Plugins?.Local ?? [])
            .AddRange(manager is null ? context.Plugins?.ClusterPlugins ?? [] : []);
        var findings = local.Select(report => Problem(report, "this node", "it cannot do its work on this node")
            ?? new Finding(Severity.Ok, Check, $"plugin {report.Name} is running on this node"));
        if (manager?.State is not { } state)
            return findings;
        findings = findings.Concat(OfMissingProviders(state));
        if (state.PluginsOn(NodeRole.Manager) is not { IsEmpty: false } plugins)
            return findings;
        var nodes = state.Nodes.Values.Where(
            node => (node.IsReady || node.Id == context.Node.Status.NodeId)
                && plugins.Any(plugin => plugin.RunsOn(node.Spec.Role)));
        var statuses = await PluginStatusQuery.RunAsync(context, manager, nodes, "", ct);
        return findings.Concat(plugins.SelectMany(plugin => Of(plugin, statuses)));
    }

    public static ImmutableArray<Finding> Of(PluginRecord plugin, ImmutableArray<NodePlugins> statuses)
    {
        var nodes = statuses.RemoveAll(node => !plugin.RunsOn(node.Node.Spec.Role));
        PluginManifest[] manifests = [.. nodes.Select(node => node.Of(plugin.Name).Manifest).OfType<PluginManifest>()];
        ImmutableArray<Finding> findings =
        [
            .. nodes.Select(node => Problem(
                    PluginMapper.StatusOf(plugin, node), $"node {node.Node.Description.Hostname}",
                    EffectOf(plugin, node.Node.Spec.Role)))
                .OfType<Finding>().OrderByDescending(finding => finding.Severity).Take(MaxNodes),
            .. OfManifests(plugin, manifests),
        ];
        return findings.IsEmpty
            ? [new(Severity.Ok, Check, $"plugin {plugin.Name} is running on every ready node that needs it")]
            : findings;
    }

    /// <summary>Running tasks keep their secrets, so a missing provider stays hidden until a task restarts.</summary>
    private static IEnumerable<Finding> OfMissingProviders(StateSnapshot state) =>
        from service in state.Services.Values
        from secret in DriverSecrets.Of(state, service.Spec.Template)
        where DriverSecrets.ProviderOf(state, secret.Driver!) is null
        group secret by secret.Driver!.Name into secrets
        select new Finding(Severity.Error, Check,
            $"plugin {secrets.Key} is not enabled as a secret provider, but services use its secrets, such as "
            + Namespaces.Qualify(secrets.First().Namespace, secrets.First().Name),
            "new tasks of those services wait, including restarts",
            $"run swarmnet plugin enable {secrets.Key}, or store the values with swarmnet secret update "
            + $"{secrets.First().Name} FILE{Namespaces.Flag(secrets.First().Namespace)}");

    private static IEnumerable<Finding> OfManifests(PluginRecord plugin, PluginManifest[] manifests)
    {
        if (manifests.Select(manifest => manifest.Version).Distinct().ToArray() is [_, _, ..] versions)
            yield return new Finding(Severity.Warn, Check,
                $"plugin {plugin.Name} is installed in different versions: "
                + string.Join(", ", versions.Take(MaxNodes)),
                "its behaviour may depend on the node",
                $"install one version on all nodes; swarmnet plugin inspect --pretty {plugin.Name} lists them");
        if (manifests is not [var first, ..])
            yield break;
        var added = first.Points & ~plugin.Points & ~ExtensionPoints.Discovery;
        if (added != ExtensionPoints.None)
            yield return new Finding(Severity.Warn, Check,
                $"plugin {plugin.Name} has gained the extension point {string.Join(", ", PluginTerms.Of(added))}",
                "only the extension points from the time of enabling are used",
                $"run swarmnet plugin enable {plugin.Name}");
        if (PluginSettings.Undeclared(first, plugin.Settings.Keys) is { } undeclared)
            yield return new Finding(Severity.Warn, Check, $"plugin {plugin.Name}: {undeclared}",
                $"version {first.Version} probably ignores the setting",
                $"remove it with swarmnet plugin set {plugin.Name} --unset KEY");
    }

    private static string EffectOf(PluginRecord plugin, NodeRole role)
    {
        if (role != NodeRole.Manager || !plugin.Serves(ExtensionPoints.Admission))
            return "it cannot do its work on that node";
        return plugin.FailsOpen
            ? "that manager accepts specs without the plugin's review"
            : "that manager refuses every change that the plugin reviews";
    }

    private static Finding? Problem(PluginReport report, string node, string effect)
    {
        var name = $"plugin {report.Name} on {node}";
        var readLog = $"read the plugin's output on that node: journalctl -u swarmnet -g 'plugin {report.Name}'";
        return report switch
        {
            { Phase: PluginPhase.Running, Error: "" } => null,
            { Phase: PluginPhase.Running } =>
                new(Severity.Warn, Check, $"{name}: {report.Error}", "calls to the plugin may fail", readLog),
            { Phase: PluginPhase.Starting, Error: "" } =>
                new(Severity.Warn, Check, $"{name} is starting", "calls wait for it until their timeout", readLog),
            { Phase: PluginPhase.Starting or PluginPhase.Failed } =>
                new(Severity.Error, Check, $"{name} is failing: {report.Error}", effect, readLog),
            { Phase: PluginPhase.Unknown } => new(Severity.Warn, Check, $"{name} cannot be checked: {report.Error}",
                "the plugin may not be running there", "run swarmnet doctor on that node"),
            _ => new(Severity.Error, Check, $"{name} cannot run: {report.Error}", effect,
                $"install or repair the plugin on that node, or run swarmnet plugin disable {report.Name}"),
        };
    }
}
