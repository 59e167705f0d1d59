using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Orchestrator.Core.Logging;
using Orchestrator.NodeAgent.Clustering;
using Orchestrator.NodeAgent.Networks.DockerPlugin;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Sessions;

namespace Orchestrator.NodeAgent.Networks.Guests;

/// <summary>
/// Containers that are no tasks join attachable networks, as with <c>docker run --network</c>: the managers give them
/// an address, and get it back when they have left.
/// </summary>
internal sealed partial class GuestDesk(AgentContext agent, ManagerRoster roster, KnownNetworks known)
{
    /// <summary>Longer than it takes a container to join, so that only those that are gone are missed twice.</summary>
    private static readonly TimeSpan LookInterval = TimeSpan.FromSeconds(30);

    private readonly ILogger _log = agent.Loggers.For("Agents.Guests.GuestDesk");

    /// <summary>Joined since the daemon began; the managers may not have told them yet.</summary>
    private readonly ConcurrentDictionary<string, bool> _joined = new(StringComparer.Ordinal);

    /// <summary>Whatever goes wrong is in the answer, in words for the user of the engine.</summary>
    public async Task<GuestAnswer> AnswerAsync(GuestQuestion question, CancellationToken ct)
    {
        try
        {
            if (question.Leave.Length == 0)
                return new GuestAnswer(Attachment: await JoinAsync(question.Join, question.Network, ct));
            if (_joined.ContainsKey(question.Leave) || known.Told?.Guests.ContainsKey(question.Leave) == true)
                await LeaveAsync(question.Leave, ct);
            return new GuestAnswer();
        }
        catch (Exception e) when (e is NetworkException or JoinException or RuntimeException)
        {
            LogRefused(question.Join + question.Leave, e.Message);
            return new GuestAnswer(Error: e.Message);
        }
    }

    /// <summary>Until cancelled: gives back the addresses of containers that left while nobody listened.</summary>
    public async Task RunAsync(CancellationToken ct)
    {
        ImmutableSortedSet<string> missed = [];
        while (true)
        {
            await Task.Delay(LookInterval, agent.Clock, ct);
            if (known.Told is not { Guests.IsEmpty: false } told)
                continue;
            try
            {
                var there = await agent.Network.EndpointsAsync(ct);
                var gone = told.Guests.Keys.Where(guest => !there.Any(guest.StartsWith)).ToImmutableSortedSet();
                foreach (var guest in gone.Intersect(missed))
                    await LeaveAsync(guest, ct);
                missed = gone;
            }
            catch (Exception e) when (e is NetworkException or JoinException)
            {
                LogNotLooked(e.Message);
            }
        }
    }

    private async Task<string> JoinAsync(string endpoint, string engineNetwork, CancellationToken ct)
    {
        var id = await agent.Runtime.FindNetworkAsync(engineNetwork, ct);
        if (id is null || known.Told?.Networks.TryGetValue(id.Value.Value, out var network) != true)
            throw new NetworkException(
                "this network does not belong to the cluster, or was removed from it: remove it from the engine");
        if (!network!.Attachable)
            throw new NetworkException(GuestAnswer.NotAttachable);
        var request = new AttachRequest { Network = network.Id, Endpoint = endpoint };
        var assigned = await AskAsync((client, manager) => client.AttachAsync(manager, agent.Identity, request, ct));
        _joined[endpoint] = true;
        var task = new TaskNetworks(new TaskId(endpoint), [assigned], Dns: null) { IsGuest = true };
        return (await agent.Network.PrepareAsync(task, ct)).Attachments[0];
    }

    /// <exception cref="JoinException">no manager has stored the names</exception>
    public Task NameAsync(RoutedTask guest, ImmutableArray<string> names, CancellationToken ct)
    {
        var request = new AttachRequest
        {
            Network = guest.Addresses[0].Network, Endpoint = guest.Id.Value, Names = names,
        };
        return AskAsync((client, manager) => client.AttachAsync(manager, agent.Identity, request, ct));
    }

    public async Task LeaveAsync(string endpoint, CancellationToken ct)
    {
        await agent.Network.ReleaseAsync(new TaskId(endpoint), ct);
        var request = new DetachRequest { Endpoint = endpoint };
        await AskAsync((client, manager) => client.DetachAsync(manager, agent.Identity, request, ct));
        _joined.TryRemove(endpoint, out _);
    }

    /// <summary>One manager after the other, until one knows who leads.</summary>
    private async Task<T> AskAsync<T>(Func<JoinClient, string, Task<T>> ask)
    {
        JoinException? last = null;
        foreach (var manager in roster.Known)
        {
            try
            {
                return await ask(new JoinClient(agent.Clock), manager);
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
    private partial void LogNotLooked(string error);
}
