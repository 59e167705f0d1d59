using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Core.Access;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.DryRuns;
using Orchestrator.Manager.Api.Http;
using Orchestrator.Manager.Api.Webhooks;

namespace Orchestrator.Manager.Api.Plugins;

/// <summary>swarmnet's own plugins. Docker's <c>/plugins</c> routes belong to the engines.</summary>
internal sealed class PluginEndpoints(ApiContext context)
{
    private const string Route = "/swarmnet/v1/plugins";

    public void Map(IEndpointRouteBuilder routes)
    {
        routes.MapGet(Route, ListAsync).Requires(Verb.Read, "plugin");
        routes.MapGet($"{Route}/{{name}}", InspectAsync).Requires(Verb.Read, "plugin");
        routes.MapPost($"{Route}/{{name}}/enable", http => UpdateAsync(http, enables: true))
            .Requires(Verb.Update, "plugin").AllowsDryRun();
        routes.MapPost($"{Route}/{{name}}/set", http => UpdateAsync(http, enables: false))
            .Requires(Verb.Update, "plugin").AllowsDryRun();
        routes.MapPost($"{Route}/{{name}}/disable", DisableAsync).Requires(Verb.Update, "plugin").AllowsDryRun();
    }

    private async Task ListAsync(HttpContext http)
    {
        var manager = context.RequireManager(http);
        var state = manager.State;
        var statuses = await PluginStatusQuery.RunAsync(context, manager, state.Nodes.Values, "", http.RequestAborted);
        var plugins = statuses.SelectMany(node => node.Reports).Select(report => report.Name)
            .Union(state.All(StoredKinds.Plugins).Keys).Order(StringComparer.Ordinal)
            .Select(name => PluginMapper.ToDto(RecordOf(state, name), statuses));
        await Respond.JsonAsync(http, [.. plugins], PluginJson.Wire.IReadOnlyListClusterPluginDto);
    }

    private async Task InspectAsync(HttpContext http)
    {
        var (manager, name) = (context.RequireManager(http), NameOf(http));
        var state = manager.State;
        var statuses = await PluginStatusQuery.RunAsync(
            context, manager, state.Nodes.Values, name, http.RequestAborted);
        var plugin = PluginMapper.ToDto(RecordOf(state, name), statuses);
        if (plugin.Nodes.Count == 0 && !state.All(StoredKinds.Plugins).ContainsKey(name))
            throw ApiException.Missing($"plugin {name} not found");
        await Respond.JsonAsync(http, plugin, PluginJson.Wire.ClusterPluginDto);
    }

    private async Task UpdateAsync(HttpContext http, bool enables)
    {
        var (manager, name, ct) = (context.RequireManager(http), NameOf(http), http.RequestAborted);
        var request = await RequestBody.ReadAsync(http, PluginJson.Wire.PluginUpdateDto);
        var local = RequireKnown(manager.State, name);
        var planned = PluginWrites.Apply(RecordOf(manager.State, name), local, request, enables);
        var statuses = enables
            ? await QueryNodesAsync(manager, planned, ct)
            : await QueryNodesForSetAsync(manager, planned, request, ct);
        var warnings = PluginWrites.CheckNodes(planned, statuses, request.Force);
        warnings.AddRange(EventSinkWarning.Of(planned, manager.State));
        manager.Audit?.Name = Describe(name, request);
        await manager.CommitAsync(
            state => PluginWrites.Save(
                state, PluginWrites.Apply(RecordOf(state, name), local, request, enables), manager.Time.GetUtcNow()),
            ct);
        await Respond.JsonAsync(
            http, new PluginUpdateResponseDto { Warnings = warnings }, PluginJson.Wire.PluginUpdateResponseDto);
    }

    private Task<ImmutableArray<NodePlugins>> QueryNodesAsync(
        ManagerContext manager, PluginRecord plugin, CancellationToken ct) => PluginStatusQuery.RunAsync(
        context, manager, manager.State.Nodes.Values.Where(node => plugin.RunsOn(node.Spec.Role)), plugin.Name, ct);

    /// <summary>New settings may repair a broken plugin, so only the nodes that run it can block them.</summary>
    private async Task<ImmutableArray<NodePlugins>> QueryNodesForSetAsync(
        ManagerContext manager, PluginRecord plugin, PluginUpdateDto request, CancellationToken ct)
    {
        // Changing only the failure policy is the way to bypass a broken admission plugin, so no node may block it.
        if (request is
            { OnFailure: not null, Timeout: null, Settings: null or { Count: 0 }, Unset: null or { Count: 0 } })
            return [];
        var statuses = await QueryNodesAsync(manager, plugin, ct);
        return statuses.RemoveAll(node => node.Of(plugin.Name).Phase != PluginPhase.Running);
    }

    /// <summary>Needs neither the plugin's files nor its process, so it works for a broken plugin.</summary>
    private async Task DisableAsync(HttpContext http)
    {
        var (manager, name) = (context.RequireManager(http), NameOf(http));
        if (!manager.State.All(StoredKinds.Plugins).ContainsKey(name))
            RequireKnown(manager.State, name);
        await manager.CommitAndRespondAsync(
            http, state => RecordOf(state, name) is { Enabled: true } record
                ? PluginWrites.Save(state, record with { Enabled = false }, manager.Time.GetUtcNow())
                : [],
            StatusCodes.Status204NoContent);
    }

    /// <returns>the plugin's status on this manager</returns>
    /// <exception cref="ApiException">neither this manager nor the cluster knows the plugin</exception>
    private PluginReport RequireKnown(StateSnapshot state, string name)
    {
        var local = context.Plugins?.Inspect(name)[0]
            ?? new PluginReport { Name = name, Phase = PluginPhase.Missing, Error = "it runs no plugins" };
        return local.Phase != PluginPhase.Missing || state.All(StoredKinds.Plugins).ContainsKey(name)
            ? local
            : throw ApiException.Missing($"plugin {name} is not installed on this manager: {local.Error}");
    }

    private static PluginRecord RecordOf(StateSnapshot state, string name) =>
        state.All(StoredKinds.Plugins).GetValueOrDefault(name) ?? new PluginRecord { Name = name };

    private static string NameOf(HttpContext http)
    {
        var name = http.RouteText("name");
        if (!PluginTerms.IsName(name))
            throw ApiException.Bad($"\"{name}\" is not a valid plugin name: {PluginTerms.NameRule}");
        return name;
    }

    /// <summary>For the audit log: the names of the changed settings, never their values.</summary>
    private static string Describe(string name, PluginUpdateDto request) => string.Join(' ', (string[])
    [
        name,
        .. request.Settings?.Keys.Select(key => $"+{key}") ?? [],
        .. request.Unset?.Select(key => $"-{key}") ?? [],
        .. request.OnFailure is { } policy ? [$"on-failure={policy}"] : Array.Empty<string>(),
    ]);
}
