using System.Runtime.ExceptionServices;
using Microsoft.AspNetCore.Http;
using Orchestrator.Control;
using Orchestrator.Control.Backups;
using Orchestrator.Control.Store;
using Orchestrator.Core.Access;
using Orchestrator.Core.Serialization;
using Orchestrator.Manager.Api;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Http;

namespace Orchestrator.Tests.Unit.Simulation.Cluster;

/// <summary>
/// Runs the API's write functions on a simulated manager. They await only proposals, whose continuations run inside
/// the event that delivers the result, so a seed stays deterministic.
/// </summary>
internal sealed class SimulatedApi(SimulatedCluster cluster)
{
    private readonly List<(Manager Manager, Task Request)> _unanswered = [];

    /// <summary>
    /// A request awaits its result. Users must not retry meanwhile: a follower also resends each proposal until it
    /// times out, so retries at a fixed rate can fill the log faster than a group with small appends commits it.
    /// </summary>
    public bool IsWaiting => _unanswered.Exists(IsPending);

    /// <summary>Called with each refused command.</summary>
    public Action<string, ApiException> Refused { get; init; } = (_, _) => { };

    /// <summary>Drops the request if the manager could not pass a read barrier.</summary>
    /// <param name="space">as stored; null for a route that sees all namespaces</param>
    /// <param name="command">for the trace</param>
    public void Send(string? space, string command, Func<ManagerContext, Task> request)
    {
        if (cluster.World.Leader() is null || cluster.AnyManager() is not { State.Cluster: not null } manager
            || manager.State.Index < cluster.Rules.State.Index)
            return;
        cluster.Trace(() => $"$ {command}{Namespaces.Flag(space ?? "")}");
        var proposer = new Proposer(manager);
        var leader = cluster.ManagerAddresses.Select(address => cluster.FindManager(address)?.Office).MaxBy(office => office?.Term);
        var context = new ManagerContext(manager.Store, proposer, new FakeGroup(), null!, (leader?.Manager ?? manager).Clock, cluster.Ids)
        {
            Stats = null!, Streams = new UnreachableNodes(), Reports = leader?.Sessions.Confirmations ?? NodeReports.None,
        };
        if (space is not null)
            context = context.For(new DefaultHttpContext { User = Caller.Local.In(Namespaces.FromStored(space)) });
        var running = RunAsync(command, () => request(context));
        _unanswered.RemoveAll(one => !IsPending(one));
        _unanswered.Add((manager, running));
        proposer.Follow(running);
    }

    /// <inheritdoc cref="Send"/>
    public void Write(string? space, string command, Func<ManagerContext, IEnumerable<Change>> decide) =>
        Send(space, command, manager => manager.CommitAsync(_ => decide(manager), CancellationToken.None));

    private static bool IsPending((Manager Manager, Task Request) one) => one.Manager.IsAlive && !one.Request.IsCompleted;

    private async Task RunAsync(string command, Func<Task> request)
    {
        try
        {
            await request();
        }
        catch (Exception e) when (e is ApiException or ProposalException or StorageException)
        {
            cluster.Trace(() => $"{command}: {e.Message}");
            if (e is not ProposalException && RequestMiddleware.ToApiError(e) is { } refusal)
                Refused(command, refusal);
        }
    }

    /// <summary>Serves one request, and throws its unexpected exceptions into the simulation.</summary>
    private sealed class Proposer(Manager manager) : IProposer
    {
        private Task _request = Task.CompletedTask;
        private bool _isProposing;

        public void Follow(Task request)
        {
            _request = request;
            if (request.Exception is { } failure)
                ExceptionDispatchInfo.Throw(failure.GetBaseException());
            Invariant.Require(request.IsCompleted || _isProposing, "a simulated request awaits only its proposals");
        }

        public ValueTask<Applied> ProposeAsync(ReadOnlyMemory<byte> command, CancellationToken ct)
        {
            var result = new TaskCompletionSource<Applied>();
            _isProposing = true;
            manager.Propose(RecordSerializer.Deserialize<Transaction>(command), fence: 0, applied =>
            {
                _isProposing = false;
                if (applied is { } known)
                    result.SetResult(known);
                else
                    result.SetException(new ProposalException(ProposalFailure.NoLeader, "the result is unknown"));
                Follow(_request);
            });
            return new(result.Task);
        }

        public ValueTask ReadBarrierAsync(CancellationToken ct) => ValueTask.CompletedTask;
    }
}
