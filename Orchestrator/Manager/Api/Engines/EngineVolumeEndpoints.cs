using System.Globalization;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Control.Safety;
using Orchestrator.Control.Volumes;
using Orchestrator.Core.Access;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Http;

namespace Orchestrator.Manager.Api.Engines;

/// <summary>Docker's volume API. In a cluster, several nodes may have a Docker volume with the same name, and
/// <c>NODE/NAME</c> selects one node's copy. Tasks mount the current copy. An <see cref="UnplacedVolume"/> exists only
/// in the cluster state, like a PersistentVolumeClaim that waits for its first consumer.</summary>
/// <remarks>A copy's <c>EngineName</c> names its Docker volume, whereas <c>engine.Name</c> names a node.</remarks>
internal sealed partial class EngineVolumeEndpoints(ApiContext context)
{
    public void Map(IEndpointRouteBuilder routes)
    {
        routes.MapGet("/volumes", http => RouteAsync(http, ListAsync)).Requires(Verb.Read, "engine");
        routes.MapGet("/volumes/{**id}", http => RouteAsync(http, InspectAsync, InspectOnHostAsync))
            .Requires(Verb.Read, "engine");
        routes.MapPost("/volumes/create", http => RouteAsync(http, CreateAsync)).Requires(Verb.Create, "engine-volume");
        routes.MapDelete("/volumes/{**id}", http => RouteAsync(http, RemoveAsync, RemoveOnHostAsync))
            .Requires(Verb.Delete, "engine-volume");
    }

    private Task RouteAsync(
        HttpContext http, Func<HttpContext, EngineView, Task> onCluster,
        Func<HttpContext, NodeEngine, Task>? onHost = null) =>
        context.Engines.For(http) switch
        {
            { IsCluster: false, Engines: [var local] } => onHost?.Invoke(http, local) ?? local.ForwardAsync(http),
            var view => onCluster(http, view), // also outside a cluster, if this host has no Docker engine
        };

    private async Task InspectOnHostAsync(HttpContext http, NodeEngine engine)
    {
        var copies = await new EngineGuard(context, engine).ResolveAsync([http.RouteText("id")], http.RequestAborted);
        await engine.ForwardAsync(http, copies is [var copy] ? PathOf(copy.EngineName) : null);
    }

    private async Task RemoveOnHostAsync(HttpContext http, NodeEngine engine)
    {
        var (guard, name) = (new EngineGuard(context, engine), http.RouteText("id"));
        if (!guard.IsInCluster || await engine.FindAsync(PathOf(name), http.RequestAborted) is not { } volume)
        {
            await engine.ForwardAsync(http);
            return;
        }
        await guard.RequireUnusedVolumeAsync(volume.Text("Name"), http.Flag("force"), http.RequestAborted);
        await EngineVolumeRemoval.DeleteAndRespondAsync(http, context, engine, volume.Text("Name"));
    }

    /// <summary>Lists the volumes of reachable nodes, then those of unreachable nodes, then unplaced ones.</summary>
    private static async Task ListAsync(HttpContext http, EngineView view)
    {
        var filters = ListFilters.Unchecked(http);
        var target = EngineFilters.TargetOf(http, filters);
        var (responses, unreachable) = await view.FilterByNode(filters[EngineFilters.Node])
            .ListAsync(http, engine => engine.GetAsync(target, http.RequestAborted, http.Version()));
        var isFiltered = filters.Keys.Any(key => key != EngineFilters.Node);
        var holders = EnginesByVolume(view, responses, isFiltered);
        var onReachable = responses.SelectMany(list => OfReachable(view, filters, holders, list.Engine, list.Value))
            .ToList();
        var onUnreachable = unreachable.SelectMany(node => OfUnreachable(view, filters, holders, node.Engine));
        var unplaced = UnplacedToList(view, filters, onReachable);
        await JsonTree.RespondAsync(http, new JsonObject
        {
            ["Volumes"] = onReachable.Concat(onUnreachable.Concat(unplaced).Select(ToDockerJson)).ToJson(),
            ["Warnings"] = unreachable.IsEmpty ? null : unreachable.Select(node => node.Error).ToJson(),
        });
    }

    private static IEnumerable<JsonNode> OfReachable(
        EngineView view, ListFilters filters, ILookup<string, NodeEngine> holders, NodeEngine engine, JsonNode list)
    {
        var volumes = list.Field("Volumes").Items();
        // Compose compares the names with its containers' mounts, and would recreate a container if they differed.
        if (!EngineFilters.AreFromCompose(filters))
            foreach (var volume in volumes)
                volume["Name"] = ListedName(view, holders, volume.Text("Name"), engine);
        return volumes.Select(volume => WithNode(volume, engine));
    }

    /// <summary>The volumes of the node's last report. They borrow the JSON format of unplaced volumes.</summary>
    private static IEnumerable<UnplacedVolume> OfUnreachable(
        EngineView view, ListFilters filters, ILookup<string, NodeEngine> holders, NodeEngine engine) =>
        ReportedNames(engine)
            .Select(name => new UnplacedVolume { Name = ListedName(view, holders, name, engine), Driver = "Host Down" })
            .Where(volume => filters["dangling"].Count == 0 && Matches(filters, volume));

    /// <summary>An ambiguous name gets the node as a prefix, so that a client can use it in a request.</summary>
    private static string ListedName(
        EngineView view, ILookup<string, NodeEngine> holders, string name, NodeEngine engine) =>
        holders[name].Any(other => other != engine) || ResolvesToOtherCopy(view, name, engine)
            ? $"{engine.Name}/{name}"
            : name;

    private static bool Matches(ListFilters filters, UnplacedVolume volume) => filters.Labels("label", volume.Labels)
        && filters.Any("name", part => volume.Name.Contains(part, StringComparison.Ordinal))
        && filters.Any("driver", driver => driver == volume.Driver);

    /// <summary>An unplaced volume matches no node filter, and counts as dangling.</summary>
    private static IEnumerable<UnplacedVolume> UnplacedToList(
        EngineView view, ListFilters filters, List<JsonNode> alreadyListed)
    {
        var listed = alreadyListed.Select(volume => volume.Text("Name")).ToHashSet();
        return (view.Manager?.Store.Current.UnplacedVolumes.Values ?? [])
            .Where(volume => Matches(filters, volume) && !listed.Contains(volume.Name))
            .Where(_ => filters[EngineFilters.Node].Count == 0 && filters.Any("dangling", on => on is "true" or "1"));
    }

    /// <summary>The engines by volume name. Adds a node's last report if its list is filtered or missing.</summary>
    private static ILookup<string, NodeEngine> EnginesByVolume(
        EngineView view, ImmutableArray<(NodeEngine Engine, JsonNode Value)> lists, bool isFiltered)
    {
        var listed = lists.SelectMany(
            list => list.Value.Field("Volumes").Items().Select(volume => (Name: volume.Text("Name"), list.Engine)));
        var partial = isFiltered ? view.Engines : view.Engines.Except(lists.Select(list => list.Engine));
        var reported = partial.SelectMany(engine => ReportedNames(engine).Select(name => (Name: name, Engine: engine)));
        return listed.Concat(reported).ToLookup(volume => volume.Name, volume => volume.Engine);
    }

    private static IEnumerable<string> ReportedNames(NodeEngine engine) =>
        (engine.Node!.Description.Volumes?.Volumes ?? []).Select(volume => volume.Name);

    private static async Task InspectAsync(HttpContext http, EngineView view)
    {
        var text = http.RouteText("id");
        var results = await SearchAsync(http, view, CurrentCopyOf(view, text) ?? text);
        results.RequireUnique("volume", text);
        await JsonTree.RespondAsync(http, results.Found is [var (engine, volume)]
            ? WithNode(volume, engine)
            : ToDockerJson(FindUnplaced(view, text) ?? throw results.NotFound($"No such volume: {text}")));
    }

    private static async Task CreateAsync(HttpContext http, EngineView view)
    {
        var body = await JsonTree.ReadAsync(http);
        var name = body.Text("Name");
        if (view.IsCluster && name.Length > 0 && !name.Contains('/'))
        {
            var volume = await CreateInClusterAsync(http, view, body);
            await JsonTree.RespondAsync(http, volume, StatusCodes.Status201Created);
            return;
        }
        var parts = name.Split('/', 2);
        body.Set("Name", parts[^1]);
        var engine = parts is [var node, _] ? view.FilterByNode([node]).Engines[0] : view.Local;
        await engine.ForwardAsync(http, body: body);
    }

    /// <summary>Stores an unplaced volume. As in Docker, creating an existing volume returns that volume.</summary>
    private static async Task<JsonNode> CreateInClusterAsync(HttpContext http, EngineView view, JsonObject body)
    {
        var (name, manager, ct) = (body.Text("Name"), view.Manager!, http.RequestAborted);
        if (!VolumeName().IsMatch(name))
            throw ApiException.Bad($"'{name}' is not a valid volume name: use 2 to 255 letters, digits, '_', '.' or "
                + "'-', and start with a letter or digit");
        var volume = new UnplacedVolume
        {
            Name = name, Meta = ObjectMeta.New(manager.Time.GetUtcNow()),
            Driver = body.Text("Driver") is { Length: > 0 } driver ? driver : "local",
            Options = body.Map("DriverOpts"), Labels = body.Map("Labels"),
        };
        if ((await SearchAsync(http, view, CurrentCopyOf(view, name) ?? name)).Found is [var first, ..])
            return WithNode(first.Value, first.Engine);
        if (FindUnplaced(view, name) is { } stored)
            return ToDockerJson(stored);
        // A single-node cluster has no placement to decide, so the volume is created at once.
        if (view.Engines is [var only] && CurrentCopies.Of(manager.Store.Current, name).Length == 0)
        {
            var created = await only.CallAsync(HttpMethod.Post, http.Target(), body, ct, http.Version());
            return WithNode(created ?? body, only);
        }
        await RequireDriverAsync(view, volume.Driver, ct);
        await manager.CommitAsync(state => state.UnplacedVolumes.ContainsKey(name) ? [] : [Change.Create(volume)], ct);
        return ToDockerJson(FindUnplaced(view, name) ?? volume);
    }

    /// <summary>Queries the engines, because a node's report lacks a plugin that was just installed.</summary>
    private static async Task RequireDriverAsync(EngineView view, string driver, CancellationToken ct)
    {
        if (driver == "local")
            return;
        var (found, unreachable) = await view.CallAllAsync(
            engine => engine.GetAsync("/info", ct), EngineView.ListTimeout, ct);
        var drivers = found.SelectMany(info => info.Value.Field("Plugins").Texts("Volume"));
        if (unreachable.IsEmpty && !drivers.Any(name => name == driver || name == $"{driver}:latest"))
            throw ApiException.Missing($"volume plugin \"{driver}\" not found on any node: install it first");
    }

    private async Task RemoveAsync(HttpContext http, EngineView view)
    {
        var text = http.RouteText("id");
        var results = await SearchAsync(http, view, text);
        results.RequireUnique("volume", text);
        foreach (var (other, error) in results.Unreachable)
            if (EngineRemovals.IsAmbiguous(text, other.Node!))
                throw ApiException.Conflict($"{other.Name} has a volume {text}, so name it as NODE/{text}; {error}");
        if (results.Found is [var (engine, volume)])
            await RemoveCopyAsync(http, view, engine, volume.Text("Name"));
        else
            await RemoveUnplacedAsync(http, view, results);
    }

    private async Task RemoveCopyAsync(HttpContext http, EngineView view, NodeEngine engine, string name)
    {
        var text = http.RouteText("id");
        await new EngineGuard(context, engine).RequireUnusedVolumeAsync(name, http.Flag("force"), http.RequestAborted);
        if (ResolvesToOtherCopy(view, text, engine))
            throw ApiException.Conflict($"volume {text} has several copies: see swarmnet volume ls"
                + $"{Namespaces.Flag(EngineNames.NamespaceOf(text))}, and name one as NODE/NAME");
        await EngineVolumeRemoval.DeleteAndRespondAsync(http, context, engine, name);
    }

    /// <summary>With force, a missing volume is not an error, provided that all nodes have responded.</summary>
    private static async Task RemoveUnplacedAsync(HttpContext http, EngineView view, EngineResults<JsonNode> results)
    {
        var text = http.RouteText("id");
        if (view.IsCluster && FindUnplaced(view, text) is not null)
            await view.Manager.CommitAsync(
                _ => FindUnplaced(view, text) is { } stored ? [Change.Delete(stored)] : [], http.RequestAborted);
        else if (!http.Flag("force") || !results.Unreachable.IsEmpty)
            throw results.NotFound($"No such volume: {text}");
        await Respond.EmptyAsync(http, StatusCodes.Status204NoContent);
    }

    private static Task<EngineResults<JsonNode>> SearchAsync(HttpContext http, EngineView view, string text)
    {
        var parts = text.Split('/', 2);
        if (parts is [var node, _])
            view = view with { Engines = view.Find(node) is { } engine ? [engine] : [] };
        var ct = http.RequestAborted;
        return view.SearchAsync(engine => engine.FindAsync(PathOf(parts[^1]), ct), ct);
    }

    private static string PathOf(string volume) => $"/volumes/{Uri.EscapeDataString(volume)}";

    private static string? CurrentCopyOf(EngineView view, string text) =>
        view.IsCluster ? CurrentCopies.QualifiedNameOf(view.Manager.Store.Current, text) : null;

    private static bool ResolvesToOtherCopy(EngineView view, string text, NodeEngine engine) =>
        view.IsCluster && CurrentCopies.ResolvesToOtherCopy(view.Manager.Store.Current, text, engine.Node!);

    private static UnplacedVolume? FindUnplaced(EngineView view, string name) =>
        view.Manager?.Store.Current.UnplacedVolumes.GetValueOrDefault(name);

    private static JsonNode WithNode(JsonNode volume, NodeEngine engine)
    {
        volume["Node"] = engine.Name;
        return volume;
    }

    private static JsonObject ToDockerJson(UnplacedVolume volume) => new()
    {
        ["CreatedAt"] = volume.Meta.CreatedAt.UtcDateTime.ToString("s", CultureInfo.InvariantCulture) + "Z",
        ["Driver"] = volume.Driver,
        ["Labels"] = volume.Labels.ToJson(),
        ["Mountpoint"] = "",
        ["Name"] = volume.Name,
        ["Options"] = volume.Options.ToJson(),
        ["Scope"] = "local",
    };

    [GeneratedRegex(@"^[a-zA-Z0-9][a-zA-Z0-9_.-]{1,254}\z")]
    private static partial Regex VolumeName();
}
