using Orchestrator.Control.Access;
using Orchestrator.Control.Gateway;
using Orchestrator.Core.Scheduling;
using Orchestrator.Core.Serialization;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Upgrades;

namespace Orchestrator.Manager.Api.Gateway;

/// <summary>Validates a change of the gateway's nodes and ports.</summary>
internal static class PlacementUpdate
{
    private const int MaxConstraints = 100;

    /// <returns>the value for <see cref="GatewaySettings.Placement"/></returns>
    public static GatewayPlacement? Apply(StateSnapshot state, GatewaySettingsDto request, int? apiPort)
    {
        var old = GatewayPorts.PlacementOf(state);
        var constraints = Wire.OptionalSet("Constraints", request.Constraints, MaxConstraints, RequireHardConstraint);
        var next = new GatewayPlacement
        {
            HttpPort = request.HttpPort ?? old.HttpPort,
            HttpsPort = request.HttpsPort ?? old.HttpsPort,
            Constraints = constraints is { } texts ? [.. texts.DistinctBy(Constraint.Canonicalize)] : old.Constraints,
        };
        if (!Canonical.Same(old, next))
        {
            CheckPorts(state, old, next, apiPort);
            CheckNodes(state, next);
            if (RouteAdmission.GatewayPlacementConflict(state, next) is { } conflict)
                throw ApiException.Conflict(conflict, ErrorCodes.InUse);
        }
        return next.IsDefault ? null : next;
    }

    private static string RequireHardConstraint(string text)
    {
        if (!Constraint.TryParse(text, out var constraint, out var error))
            throw ApiException.Bad(error);
        if (constraint.IsSoft)
            throw ApiException.Bad($"the gateway cannot have the soft constraint '{text}': remove the ~");
        return text;
    }

    private static void CheckPorts(StateSnapshot state, GatewayPlacement old, GatewayPlacement next, int? apiPort)
    {
        if (next.HttpPort == next.HttpsPort)
            throw ApiException.Bad($"HTTP and HTTPS cannot share port {next.HttpPort}: choose two different ports");
        foreach (var port in new[] { next.HttpPort, next.HttpsPort }.Where(port => !old.Uses(PortProtocol.Tcp, port)))
        {
            if (port is 0 or > ushort.MaxValue)
                throw ApiException.Bad($"{port} is not a valid port: use a number from 1 to {ushort.MaxValue}");
            if (port == apiPort || HostPermissions.ClusterPorts(state).Contains(port))
                throw ApiException.Conflict($"the cluster itself uses port {port}: choose another", ErrorCodes.InUse);
        }
    }

    private static void CheckNodes(StateSnapshot state, GatewayPlacement next)
    {
        Node[] nodes = [.. state.Nodes.Values.Where(node => !node.IsDown && next.Includes(node))];
        if (nodes.Length == 0 && RouteIndex.HasRoutes(state))
            throw ApiException.Bad($"no running node meets {string.Join(" and ", next.Constraints)}, so no domain "
                + "would be served: label a node first, or correct the constraints");
        if (!next.IsDefault)
            OutdatedNodeGuard.Require(nodes, "a change of the gateway's ports or constraints");
    }
}
