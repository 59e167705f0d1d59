using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Core.Access;
using Orchestrator.Core.Security;
using Orchestrator.Core.Serialization;
using Orchestrator.Core.Transport;

namespace Orchestrator.Manager.Clustering;

/// <summary>What the cluster's port serves to managers about their group: <see cref="GroupPaths"/>.</summary>
internal static class GroupEndpoints
{
    private const int MaxBodyBytes = 4 * 1024;

    /// <summary>Tells this daemon from one on a clone of its host, which has the same certificate.</summary>
    public static string ProcessToken { get; } = IdSource.Secure.Next();

    /// <param name="routes">of the cluster's port only</param>
    /// <param name="admission">null while this host takes no part in the managers' group</param>
    public static void Map(IEndpointRouteBuilder routes, Func<GroupAdmission?> admission)
    {
        routes.MapGet(GroupPaths.Group, context => AnswerAsync(context, admission, DescribeAsync))
            .Requires(Verb.Read, "raft-member");
        routes.MapPost(GroupPaths.Join, context => AnswerAsync(context, admission, JoinAsync))
            .Requires(Verb.Create, "raft-member");
        routes.MapGet(GroupPaths.Process, context => context.Response.WriteAsync(ProcessToken))
            .Requires(Verb.Read, "raft-member");
    }

    private static Task<RaftGroup> DescribeAsync(HttpContext context, GroupAdmission group, PeerIdentity peer) =>
        group.DescribeAsync(peer, context.RequestAborted);

    private static async Task<RaftGroup> JoinAsync(HttpContext context, GroupAdmission group, PeerIdentity peer)
    {
        var body = await ClusterCall.ReadAsync(context, MaxBodyBytes, context.RequestAborted);
        var request = RecordSerializer.Deserialize<RaftJoinRequest>(body);
        return await group.JoinAsync(peer, request, context.RequestAborted);
    }

    private static async Task AnswerAsync(
        HttpContext context,
        Func<GroupAdmission?> admission,
        Func<HttpContext, GroupAdmission, PeerIdentity, Task<RaftGroup>> ask)
    {
        var group = admission() ?? throw new RefusedException(503, "this manager is not ready yet");
        var answer = RecordSerializer.Serialize(await ask(context, group, ClusterCall.PeerOf(context)));
        await ClusterCall.WriteAsync(context, answer, context.RequestAborted);
    }
}
