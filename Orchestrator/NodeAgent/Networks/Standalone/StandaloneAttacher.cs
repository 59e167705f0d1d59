using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Orchestrator.Core.Logging;
using Orchestrator.NodeAgent.Clustering;
using Orchestrator.NodeAgent.Networks.DockerPlugin;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Sessions;

namespace Orchestrator.NodeAgent.Networks.Standalone;

/// <summary>Implements <c>docker run --network</c>. The managers allocate and release the addresses.</summary>
internal sealed partial class StandaloneAttacher(AgentContext agent, ManagerList managers, KnownNetworks known)
{
    /// <summary>Longer than a join takes, so that an endpoint missing in two checks in a row is really gone.</summary>
    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(30);

    private readonly ILogger _log = agent.Loggers.For("Agents.Guests.GuestDesk");

    /// <summary>Endpoints that joined since the daemon started. The managers may not have sent them yet.</summary>
    private readonly ConcurrentDictionary<string, bool> _joined = new(StringComparer.Ordinal);

    /// <summary>Failures are returned in the response, with a message for the engine's user.</summary>
    public async Task<AttachSocketResponse> HandleAsync(AttachSocketRequest message, CancellationToken ct)
    {
        try
        {
            if (message.Leave.Length == 0)
                return new AttachSocketResponse(Attachment: await JoinAsync(message.Join, message.Network, ct));
            if (_joined.ContainsKey(message.Leave) || known.Current?.Attached.ContainsKey(message.Leave) == true)
                await LeaveAsync(message.Leave, ct);
            return new AttachSocketResponse();
        }
        catch (Exception e) when (e is NetworkException or JoinException or RuntimeException)
        {
            LogRefused(message.Join + message.Leave, e.Message);
            return new AttachSocketResponse(Error: e.Message);
        }
    }

    /// <summary>Periodically releases the addresses of containers whose leave was missed.</summary>
    public async Task RunAsync(CancellationToken ct)
    {
        ImmutableSortedSet<string> missingLastTime = [];
        while (true)
        {
            await Task.Delay(CheckInterval, agent.Clock, ct);
            if (known.Current is not { Attached.IsEmpty: false } view)
                continue;
            try
            {
                var existing = await agent.Network.EndpointsAsync(ct);
                var missing = view.Attached.Keys.Where(id => !existing.Any(id.StartsWith)).ToImmutableSortedSet();
                foreach (var container in missing.Intersect(missingLastTime))
                    await LeaveAsync(container, ct);
                missingLastTime = missing;
            }
            catch (Exception e) when (e is NetworkException or JoinException)
            {
                LogCheckFailed(e.Message);
            }
        }
    }

    private async Task<string> JoinAsync(string endpoint, string engineNetwork, CancellationToken ct)
    {
        var id = await agent.Runtime.FindNetworkAsync(engineNetwork, ct);
        if (id is null || known.Current?.Networks.TryGetValue(id.Value.Value, out var network) != true)
            throw new NetworkException(
                "this network does not belong to the cluster, or was removed from it: remove it from the engine");
        if (!network!.Attachable)
            throw new NetworkException(AttachSocketResponse.NotAttachable);
        var request = new AttachRequest { Network = network.Id, Endpoint = endpoint };
        var assigned = await CallAsync((client, manager) => client.AttachAsync(manager, agent.Identity, request, ct));
        _joined[endpoint] = true;
        var task = new TaskNetworks(new TaskId(endpoint), [assigned], Dns: null) { IsStandalone = true };
        return (await agent.Network.PrepareAsync(task, ct)).Attachments[0];
    }

    /// <exception cref="JoinException">no manager has stored the names</exception>
    public Task SetNamesAsync(RoutedTask container, ImmutableArray<string> names, CancellationToken ct)
    {
        var request = new AttachRequest
        {
            Network = container.Addresses[0].Network, Endpoint = container.Id.Value, Names = names,
        };
        return CallAsync((client, manager) => client.AttachAsync(manager, agent.Identity, request, ct));
    }

    public async Task LeaveAsync(string endpoint, CancellationToken ct)
    {
        await agent.Network.ReleaseAsync(new TaskId(endpoint), ct);
        var request = new DetachRequest { Endpoint = endpoint };
        await CallAsync((client, manager) => client.DetachAsync(manager, agent.Identity, request, ct));
        _joined.TryRemove(endpoint, out _);
    }

    private async Task<T> CallAsync<T>(Func<JoinClient, string, Task<T>> call)
    {
        JoinException? last = null;
        foreach (var manager in managers.Known)
        {
            try
            {
                return await call(new JoinClient(agent.Clock), manager);
            }
            catch (JoinException e) when (e.Failure is JoinFailure.Unreachable or JoinFailure.Unavailable)
            {
                last = e;
            }
        }
        throw last ?? new JoinException(JoinFailure.Unreachable, "no manager address is known");
    }

    [LoggerMessage(Level = LogLevel.Warning, Message = "container {Endpoint} cannot join or leave a network: {Error}")]
    private partial void LogRefused(string endpoint, string error);

    [LoggerMessage(Level = LogLevel.Debug, Message = "cannot check the containers attached to networks: {Error}")]
    private partial void LogCheckFailed(string error);
}
