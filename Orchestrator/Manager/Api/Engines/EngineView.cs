using System.Diagnostics.CodeAnalysis;
using Orchestrator.Manager.Api.Http;

namespace Orchestrator.Manager.Api.Engines;

/// <summary>The Docker engines that one API request addresses: this host's, or those of the cluster.</summary>
/// <param name="Manager">null when the request addresses only this host</param>
/// <param name="Engines">ordered by host name</param>
internal sealed record EngineView(
    EngineDirectory Clients, ManagerContext? Manager, ImmutableArray<NodeEngine> Engines)
{
    /// <summary>The longest time that an unreachable node delays a list; a little below the promised 2 s.</summary>
    public static readonly TimeSpan ListTimeout = TimeSpan.FromSeconds(1.8);

    /// <summary>The shorter timeout for an engine that is known to hang, so that it delays requests less.</summary>
    private static readonly TimeSpan RecheckTimeout = TimeSpan.FromSeconds(1);

    [MemberNotNullWhen(true, nameof(Manager))]
    public bool IsCluster => Manager is not null;

    public bool IsWrite { get; init; }

    public NodeEngine Local => Clients.Local ?? throw ApiException.NotImplemented(
        "this host has no Docker engine, which the request needs: use a host that runs tasks on Docker");

    public NodeEngine? Of(NodeId? node) => Engines.FirstOrDefault(engine => engine.Node?.Id == node);

    public NodeEngine? Find(string hostnameOrId) => Engines.Where(engine => IsNamed(engine, hostnameOrId))
        .OrderBy(engine => engine.Node!.IsDown).FirstOrDefault();

    /// <param name="nodes">host names or ids; none selects all</param>
    public EngineView FilterByNode(IReadOnlyList<string> nodes) => nodes.Count == 0 ? this : this with
    {
        Engines =
        [
            .. nodes.Select(node => Find(node)
                ?? throw ApiException.Bad($"no node that runs Docker has the name or id '{node}'")).Distinct(),
        ],
    };

    /// <summary>Pings and then calls all engines concurrently. The timeout applies only to the ping, so that a slow
    /// call is not mistaken for a lost node.</summary>
    /// <exception cref="ApiException">an engine rejects the request</exception>
    public async Task<EngineResults<T>> CallAllAsync<T>(
        Func<NodeEngine, Task<T>> call, TimeSpan timeout, CancellationToken ct)
    {
        var results = await Task.WhenAll(Engines.Select(async engine =>
        {
            try
            {
                if (engine.Node is { IsDown: true } && engine != Clients.Local)
                    throw engine.Unreachable("its node is down");
                await engine.PingAsync(engine.IsUnresponsive ? RecheckTimeout : timeout, ct);
                return (engine, Value: await call(engine), Error: "");
            }
            catch (ApiException e) when (e.Status >= StatusCodes.Status500InternalServerError)
            {
                return (engine, Value: default(T)!,
                    Error: e.Code == ErrorCodes.EngineUnreachable ? e.Message : $"{engine.Name}: {e.Message}");
            }
        }));
        return new(
            [.. results.Where(result => result.Error.Length == 0).Select(result => (result.engine, result.Value))],
            [.. results.Where(result => result.Error.Length > 0).Select(result => (result.engine, result.Error))]);
    }

    public async Task<EngineResults<T>> ListAsync<T>(HttpContext http, Func<NodeEngine, Task<T>> call)
    {
        var timeout = EngineFilters.AreFromCompose(ListFilters.Unchecked(http)) ? NodeEngine.PingTimeout : ListTimeout;
        var results = await CallAllAsync(call, timeout, http.RequestAborted);
        results.AddUnreachableHeader(http);
        return results;
    }

    /// <summary>Finds the engines that have an object. If none has it, slow nodes are retried with a longer timeout,
    /// because a client that does not find the object would create a duplicate.</summary>
    public async Task<EngineResults<T>> SearchAsync<T>(Func<NodeEngine, Task<T?>> find, CancellationToken ct)
        where T : class
    {
        var (found, unreachable) = await CallAllAsync(find, ListTimeout, ct);
        if (found.All(result => result.Value is null) && unreachable.Any(result => !result.Engine.IsUnresponsive))
            (found, unreachable) = await (this with { Engines = [.. unreachable.Select(result => result.Engine)] })
                .CallAllAsync(find, ListTimeout * 2, ct);
        return new(
            [.. found.Where(result => result.Value is not null).Select(result => (result.Engine, result.Value!))],
            unreachable);
    }

    private static bool IsNamed(NodeEngine engine, string name) =>
        engine.Node is { } node && (node.Id.Value == name || node.Description.Hostname == name);
}

/// <param name="Unreachable">engines that did not respond, each with a message that names its node</param>
internal sealed record EngineResults<T>(
    ImmutableArray<(NodeEngine Engine, T Value)> Found, ImmutableArray<(NodeEngine Engine, string Error)> Unreachable)
{
    public void AddUnreachableHeader(HttpContext http)
    {
        if (!Unreachable.IsEmpty)
            http.Response.Headers["X-Swarmnet-Unreachable-Nodes"] =
                string.Join(',', Unreachable.Select(unreachable => Uri.EscapeDataString(unreachable.Engine.Name)));
    }

    /// <param name="message">Docker's error text, which clients match</param>
    public ApiException NotFound(string message) => ApiException.Missing(Unreachable.IsEmpty
        ? message
        : $"{message} ({string.Join("; ", Unreachable.Select(missing => missing.Error))})");

    public void RequireUnique(string kind, string name)
    {
        if (Found.Length > 1)
            throw ApiException.Conflict($"several nodes have a {kind} {name}: use one of "
                + string.Join(", ", Found.Select(result => $"{result.Engine.Name}/{name}")));
    }
}
