using Microsoft.Extensions.Logging;
using Orchestrator.Control.Networks;
using Orchestrator.Core.Transport;

namespace Orchestrator.Manager.Sessions.Networks;

/// <summary>Allocates addresses to standalone containers (<c>docker run</c>), retrying on write conflicts.</summary>
internal sealed partial class StandaloneAddresses(DispatchingContext context, ILogger logger)
{
    private const int MaxAttempts = 20;
    private const int MaxEndpointLength = 128;
    private const int MaxNames = 256;

    /// <summary>Allocates an address. A repeated request returns the same one, and may update the names.</summary>
    /// <exception cref="RejectedException">with a message for the engine's user</exception>
    public async Task<AssignedNetwork> AttachAsync(NodeId node, AttachRequest request, CancellationToken ct)
    {
        var endpoint = request.Endpoint;
        if (endpoint.Length is 0 or > MaxEndpointLength || !endpoint.All(char.IsAsciiLetterOrDigit))
            throw new RejectedException(400, "the container's network endpoint ID is not valid");
        for (var attempt = 0; attempt < MaxAttempts; attempt++)
        {
            var state = context.Store.Current;
            var network = RequireAttachable(state, node, request.Network);
            if (state.Containers.GetValueOrDefault(endpoint) is { } known)
            {
                if (known.NodeId != node || known.Address.Network != network.Id)
                    throw new RejectedException(409, $"endpoint {endpoint} already belongs to another container");
                if (await TrySetNamesAsync(known, request.Names, ct))
                    return Assigned(network, known.Address);
                continue;
            }
            if (!request.Names.IsEmpty) // names are sent only for an endpoint that already has an address
                throw new RejectedException(409, "the container has left the network");
            if (!FreeAddress.TryFind(state, network, endpoint, out var address))
                throw new RejectedException(409, $"network {network.Spec.Name} has no address left: remove "
                    + "containers or services from it, or use one with a larger subnet");
            var container = new AttachedContainer
            {
                Endpoint = endpoint, Meta = ObjectMeta.New(context.Now), NodeId = node, Address = address,
            };
            if ((await context.Proposer.ProposeAsync(Transaction.Of(Change.Create(container)), ct)).Accepted)
                return Assigned(network, address);
        }
        throw Busy();
    }

    public async Task DetachAsync(NodeId node, string endpoint, CancellationToken ct)
    {
        for (var attempt = 0; attempt < MaxAttempts; attempt++)
        {
            if (context.Store.Current.Containers.GetValueOrDefault(endpoint) is not { } known
                || known.NodeId != node
                || (await context.Proposer.ProposeAsync(Transaction.Of(Change.Delete(known)), ct)).Accepted)
                return;
        }
        throw Busy();
    }

    /// <summary>Releases the addresses of containers on nodes that were removed or have long been down.</summary>
    public async Task ReleaseLostAsync(CancellationToken ct)
    {
        var lost = DeletionsOfLost(context.Store.Current, context.Now);
        if (lost.IsEmpty)
            return;
        try
        {
            await context.Proposer.ProposeAsync(new Transaction { Changes = lost }, ct);
            LogReleased(logger, lost.Length);
        }
        catch (ProposalException e) when (e.Failure != ProposalFailure.ShuttingDown)
        {
            LogReleaseFailed(logger, e.Message); // retried by the next liveness check
        }
    }

    internal static ImmutableArray<Change> DeletionsOfLost(StateSnapshot state, DateTimeOffset now) =>
    [
        .. state.Containers.Values
            .Where(container => state.Node(container.NodeId) is not { } node
                || (node.Status.State == NodeState.Down && node.Status.Since + Defaults.OrphanAfter <= now))
            .Select(Change.Delete),
    ];

    private static SwarmNetwork RequireAttachable(StateSnapshot state, NodeId node, NetworkId id)
    {
        if (state.Node(node) is null)
            throw NodeEnrollment.Removed(node);
        var network = state.Network(id) ?? throw new RejectedException(409, "this network was removed");
        return network.Spec.Attachable ? network : throw new RejectedException(409,
            $"network {network.Spec.Name} is not attachable: only service tasks can use it");
    }

    /// <returns>false when the container has changed meanwhile</returns>
    private async Task<bool> TrySetNamesAsync(
        AttachedContainer container, ImmutableArray<string> names, CancellationToken ct)
    {
        if (names.IsEmpty || names.SequenceEqual(container.Names))
            return true;
        if (names.Length > MaxNames || names.Any(string.IsNullOrEmpty))
            throw new RejectedException(400, $"a container may have up to {MaxNames} non-empty names");
        var named = Change.Update(container with { Names = names });
        return (await context.Proposer.ProposeAsync(Transaction.Of(named), ct)).Accepted;
    }

    private static AssignedNetwork Assigned(SwarmNetwork network, NetworkAddress address) => new()
    {
        Network = RouteTable.ToRouted(network)!, Address = address.Address, Address6 = address.Address6,
    };

    private static RejectedException Busy() =>
        new(503, "the cluster's networks keep changing: try again");

    [LoggerMessage(LogLevel.Information, "Detached {Count} containers of lost nodes from their networks")]
    private static partial void LogReleased(ILogger logger, int count);

    [LoggerMessage(LogLevel.Warning, "Cannot release the addresses of containers on lost nodes yet: {Why}")]
    private static partial void LogReleaseFailed(ILogger logger, string why);
}
