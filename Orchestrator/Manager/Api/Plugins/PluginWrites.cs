using System.Text;
using Orchestrator.Core.Plugins;

namespace Orchestrator.Manager.Api.Plugins;

/// <summary>Validates changes to a plugin's record. Pure. No error quotes the value of a setting.</summary>
internal static class PluginWrites
{
    private const int MaxSettingsBytes = 64 * 1024;
    private const int MaxNamedNodes = 5;

    private static readonly TimeSpan MinTimeout = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan MaxTimeout = TimeSpan.FromSeconds(20);

    /// <param name="local">the plugin's status and manifest on the manager that handles the request</param>
    /// <exception cref="ApiException">the request is invalid, or the plugin could not run with the result</exception>
    public static PluginRecord Apply(PluginRecord old, PluginReport local, PluginUpdateDto request, bool enables)
    {
        var next = enables ? old with { Enabled = true, Points = ExtensionPointsToEnable(local) } : old;
        var settings = MergeSettings(old, local, request);
        next = next with
        {
            Settings = settings,
            SecretSettings = [.. settings.Keys.Where(name => PluginSettings.IsSecret(local.Manifest, old, name))],
            Timeout = request.Timeout is { } nanoseconds ? TimeoutOf(nanoseconds) : old.Timeout,
            FailsOpen = request.OnFailure is { } text ? FailsOpen(text, local.Manifest?.Points, old) : old.FailsOpen,
        };
        // Only a new conflict is rejected, so that the failure policy of a broken plugin can still be changed.
        if (next.Enabled && local.Manifest is { } manifest && PluginSettings.Conflict(manifest, next) is { } conflict
            && (enables || PluginSettings.Conflict(manifest, old) is null))
            throw ApiException.Bad($"plugin {old.Name}: {conflict}");
        return next;
    }

    private static ImmutableSortedDictionary<string, string> MergeSettings(
        PluginRecord old, PluginReport local, PluginUpdateDto request)
    {
        var values = request.Settings ?? StringMap.Empty;
        if (values.Count > 0 && PluginSettings.Undeclared(ManifestOf(local), values.Keys) is { } undeclared)
            throw ApiException.Bad($"plugin {old.Name}: {undeclared}");
        if (values.FirstOrDefault(pair => pair.Value is null).Key is { } empty)
            throw ApiException.Bad($"Settings: the value of \"{empty}\" must be a string");
        var unset = request.Unset ?? [];
        foreach (var name in unset)
            if (name is null || values.ContainsKey(name))
                throw ApiException.Bad($"setting \"{name}\" cannot be both set and unset");
            else if (!old.Settings.ContainsKey(name) && local.Manifest?.Settings.Any(one => one.Name == name) != true)
                throw ApiException.Bad($"plugin {old.Name} has no setting \"{name}\"");
        var settings = old.Settings.RemoveRange(unset).SetItems(values);
        if (settings.Sum(pair => Encoding.UTF8.GetByteCount(pair.Key + pair.Value)) > MaxSettingsBytes)
            throw ApiException.Bad($"the settings of a plugin are limited to {MaxSettingsBytes / 1024} KiB in total");
        return settings;
    }

    private static ExtensionPoints ExtensionPointsToEnable(PluginReport local)
    {
        var points = ManifestOf(local).Points & ~ExtensionPoints.Discovery;
        if (points == ExtensionPoints.None)
            throw ApiException.Bad($"plugin {local.Name} is a discovery plugin: name it in the daemon's discovery "
                + "setting instead of enabling it");
        return points;
    }

    /// <param name="nodes">only nodes that need the plugin</param>
    /// <returns>warnings about the nodes on which the plugin will not run, or may not</returns>
    /// <exception cref="ApiException">a node that needs the plugin cannot run it, and force is false</exception>
    public static List<string> CheckNodes(PluginRecord next, ImmutableArray<NodePlugins> nodes, bool force)
    {
        var problems =
            from node in nodes
            let report = node.Of(next.Name)
            let problem = ProblemOf(report, next)
            where problem is not null
            select (Text: $"{node.Node.Description.Hostname}: {problem}", IsKnown: report.Phase != PluginPhase.Unknown);
        var byIsKnown = problems.ToLookup(found => found.IsKnown, found => found.Text);
        List<string> warnings = [];
        if (Summary([.. byIsKnown[true]]) is { } broken)
            warnings.Add($"plugin {next.Name} cannot run on {broken}");
        if (warnings.Count > 0 && !force)
            throw ApiException.Conflict($"{warnings[0]}. Fix that, or enable the plugin anyway with --force");
        if (Summary([.. byIsKnown[false]]) is { } unknown)
            warnings.Add($"plugin {next.Name} could not be checked on {unknown}");
        return warnings;
    }

    /// <summary>A disabled plugin without settings needs no record.</summary>
    public static IEnumerable<Change> Save(StateSnapshot state, PluginRecord next, DateTimeOffset now)
    {
        var isDefault = next is { Enabled: false, FailsOpen: false, Settings.IsEmpty: true }
            && next.Timeout == PluginRecord.DefaultTimeout;
        var plugins = state.All(StoredKinds.Plugins);
        if (plugins.GetValueOrDefault(next.Name) is { } old)
            return [isDefault ? Change.Delete(old) : Change.Update(next with { Meta = old.Meta.Touched(now) })];
        if (isDefault)
            return [];
        if (plugins.Count >= PluginDirectory.MaxPlugins)
            throw ApiException.Conflict($"a cluster can configure up to {PluginDirectory.MaxPlugins} plugins");
        return [Change.Create(next with { Meta = ObjectMeta.New(now) })];
    }

    private static string? ProblemOf(PluginReport report, PluginRecord next) => report switch
    {
        { FileError.Length: > 0 } => report.FileError,
        { Manifest: { } manifest } => PluginSettings.Conflict(manifest, next),
        _ => report.Error,
    };

    private static string? Summary(string[] nodes) => nodes.Length == 0
        ? null
        : $"{nodes.Length} {(nodes.Length == 1 ? "node" : "nodes")} ({string.Join("; ", nodes.Take(MaxNamedNodes))}"
            + (nodes.Length > MaxNamedNodes ? "; …)" : ")");

    private static PluginManifest ManifestOf(PluginReport local) => local.Manifest ?? throw (
        local.Phase == PluginPhase.Missing
            ? ApiException.Missing($"plugin {local.Name} is not installed on this manager: {local.Error}")
            : ApiException.Conflict($"plugin {local.Name} cannot be used on this manager: {local.Error}"));

    private static TimeSpan TimeoutOf(long nanoseconds)
    {
        var timeout = TimeSpan.FromTicks(nanoseconds / TimeSpan.NanosecondsPerTick);
        if (timeout < MinTimeout || timeout > MaxTimeout)
            throw ApiException.Bad(
                $"the timeout must be from {MinTimeout.TotalMilliseconds:0}ms to {MaxTimeout.TotalSeconds:0}s");
        return timeout;
    }

    private static bool FailsOpen(string text, ExtensionPoints? declared, PluginRecord old) => text switch
    {
        PluginMapper.Refuse => false,
        PluginMapper.Allow when (old.Points | (declared ?? old.Points)).HasFlag(ExtensionPoints.Admission) => true,
        PluginMapper.Allow => throw ApiException.Bad("the failure policy applies only to admission plugins, and "
            + $"{old.Name} is not one"),
        _ => throw ApiException.Bad($"OnFailure: unknown value '{text}': use refuse or allow"),
    };
}
