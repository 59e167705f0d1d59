using System.Buffers;
using DotNext.Buffers;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Core.Access;
using Orchestrator.Manager.Api.Http;
using Orchestrator.Manager.Api.Nodes;
using Orchestrator.Manager.Api.Services;
using Orchestrator.Manager.Clustering;

namespace Orchestrator.Manager.Api.Events;

/// <summary>Streams the nodes and the caller's namespace as server-sent events: a snapshot, then changes.</summary>
internal sealed class WatchEndpoint(ApiContext context)
{
    /// <summary>Changes within this interval are sent as one message.</summary>
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(200);

    /// <summary>Per message. A client that does not read would keep the whole message in memory.</summary>
    private static readonly TimeSpan WriteTimeout = TimeSpan.FromSeconds(30);

    /// <summary>The number of idle intervals between keep-alives: 15 s.</summary>
    private const int KeepAliveTicks = 75;

    /// <summary>The permissions whose operations also need control of the service.</summary>
    private static readonly Permission[] Controls =
    [
        new(Verb.Update, "service"), new(Verb.Delete, "service"), new(Verb.Rollback, "service"),
        new(Verb.Create, "exec"), new(Verb.Update, "secret"), new(Verb.Update, "config"), new(Verb.Update, "volume"),
    ];

    public void Map(IEndpointRouteBuilder routes) => routes.MapGet(
        "/swarmnet/v1/watch", http => context.WhileManagerAsync(http, (manager, ct) => FollowAsync(http, manager, ct)))
        .ReportsLossOfQuorum().Requires(Verb.Read, "overview");

    private async Task FollowAsync(HttpContext http, ManagerContext manager, CancellationToken ct)
    {
        http.Response.Headers.CacheControl = "no-store";
        await Respond.BeginAsync(http, "text/event-stream");
        using var timer = new PeriodicTimer(Interval, manager.Time);
        var (state, raft) = (manager.State, manager.Group.Status);
        var snapshot = WatchMapper.Snapshot(state, Mapper(state, raft), manager.Caller, manager.Time.GetUtcNow());
        await SendAsync(http, WithDenials(manager, state, snapshot), raft, manager.Time);
        var idleTicks = 0;
        while (await timer.WaitForNextTickAsync(ct))
        {
            var change = manager.Store.ChangeSince(state.Index);
            var nextRaft = manager.Group.Status;
            var raftChanged = !nextRaft.IsSameAs(raft); // the managers' Raft status is not part of the stored state
            if (change is null && !raftChanged)
            {
                if (++idleTicks % KeepAliveTicks == 0)
                    await WriteAsync(http, ": \n\n"u8.ToArray(), manager.Time);
                continue;
            }
            var latest = change?.Snapshot.In(manager.Namespace) ?? state;
            IReadOnlyCollection<ChangedKey> keys = change is null ? [] :
            [
                .. (change.Keys ?? StateDifference.Between(state.AllNamespaces, latest.AllNamespaces))
                    .Where(key => IsVisibleIn(state, key) || IsVisibleIn(latest, key)),
            ];
            var message = WatchMapper.Between(
                state, latest, keys, Mapper(latest, nextRaft), raftChanged, manager.Caller, manager.Time.GetUtcNow());
            await SendAsync(http, WithDenials(manager, latest, message), nextRaft, manager.Time);
            (state, raft, idleTicks) = (latest, nextRaft, 0);
        }
    }

    /// <summary>From the check that the operations make, so that the web UI offers none that it would refuse.</summary>
    private static WatchDto WithDenials(ManagerContext manager, StateSnapshot state, WatchDto message)
    {
        if (Controls.Any(manager.Caller.Has))
            foreach (var service in message.Services ?? [])
                service.Denied = ServicePrivileges.DenialOf(manager, state, state.Services[service.Id]);
        return message;
    }

    private static bool IsVisibleIn(StateSnapshot state, ChangedKey key) =>
        StoredKinds.Of(key.Table).Find(state, key.Key) is not null;

    private NodeMapper Mapper(StateSnapshot state, GroupStatus raft) =>
        new(context.TlsInfo.Write(state.Cluster), raft);

    private static async Task SendAsync(HttpContext http, WatchDto message, GroupStatus raft, TimeProvider time)
    {
        message.LacksQuorum = raft.LacksQuorum ? true : null;
        using var buffer = new PoolingArrayBufferWriter<byte>();
        using var json = new PoolingArrayBufferWriter<byte>();
        Respond.Write(json, message, WireJson.Default.WatchDto);
        buffer.Write("data: "u8);
        buffer.Write(ErrorOutputFilter.Apply(http, json.WrittenMemory).Span);
        buffer.Write("\n"u8);
        await WriteAsync(http, buffer.WrittenMemory, time);
    }

    private static async Task WriteAsync(HttpContext http, ReadOnlyMemory<byte> bytes, TimeProvider time)
    {
        using var deadline = new Deadline(WriteTimeout, time, http.RequestAborted);
        await http.Response.BodyWriter.WriteAsync(bytes, deadline.Token);
    }
}
