using Microsoft.AspNetCore.Http;
using Orchestrator.Core.Security;
using Orchestrator.Core.Transport;

namespace Orchestrator.Core.Access;

/// <summary>Authenticates callers of the cluster port. The TLS handshake has verified their certificates.</summary>
public sealed class ClusterAuthenticator : IAuthenticator
{
    public const string NodesOnly = "only nodes of this cluster may do this: connect with a node's certificate";

    public ValueTask<Caller> AuthenticateAsync(HttpContext http)
    {
        if (http.GetEndpoint()?.Metadata.GetMetadata<BodyCredential>() is { } credential)
            return credential.AuthenticateAsync(http);
        return new(PeerIdentity.Of(http.Connection.ClientCertificate) is { } node
            ? new Caller($"node {node.NodeId}", node.IsManager ? AccessRole.Manager : AccessRole.Worker) { Node = node }
            : Caller.Anonymous);
    }

    public Task DenyAsync(HttpContext http, Caller caller) => ClusterCall.RejectAsync(
        http, StatusCodes.Status403Forbidden, (http.RequiredPermission()?.Kind, caller.Node) switch
        {
            ("raft-link", _) => "",
            ("raft-stream", _) or ("raft-member", not null) =>
                "only managers can participate in the Raft group: connect with a manager's certificate",
            (_, null) => NodesOnly,
            (_, { IsManager: false }) => "only managers of this cluster may do this",
            _ => "no node has permission to use this route",
        });
}

/// <summary>Metadata of a cluster port route whose credential is in the request body, not a certificate.</summary>
public sealed record BodyCredential(Func<HttpContext, ValueTask<Caller>> AuthenticateAsync);
