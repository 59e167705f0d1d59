using System.Net;
using Orchestrator.Core.Security;
using Orchestrator.Manager.Api.Common;

namespace Orchestrator.Manager.Api.Access;

internal static class AccessSetup
{
    /// <summary>Creates the API's CA and signing key, unless the cluster has them.</summary>
    public static Task EnsureAsync(ManagerContext manager, CancellationToken ct) =>
        manager.CommitAsync(
            state => state.Access is null ? [Change.Create(ApiAuthority.Create(manager.Time.GetUtcNow()))] : [], ct);

    /// <summary>The <c>tcp://</c> addresses for clients. Without a port in the cluster's settings, all
    /// managers are assumed to use this one's.</summary>
    public static string[] HostsOf(StateSnapshot state, ApiContext api) =>
        HostsOf(state, api.Node.Status.NodeId, api.Node.Engine.Hostname, api.TlsPort);

    /// <inheritdoc cref="HostsOf(StateSnapshot, ApiContext)"/>
    public static string[] HostsOf(StateSnapshot state, NodeId? self, string hostname, int? ownPort)
    {
        var port = state.Access is { TlsPort: > 0 and var common } ? common : ownPort ?? Defaults.ApiPort;
        var addresses = state.Access?.Addresses is { IsEmpty: false } given
            ? given
            : state.Nodes.Values.Where(node => node.Spec.Role == NodeRole.Manager || node.Id == self)
                .OrderBy(node => node.Id != self)
                .Select(node => IPEndPoint.TryParse(node.ManagerAddress, out var cluster) ? cluster.Address : null)
                .OfType<IPAddress>().Select(address => new IPEndPoint(address, port).ToString()).Distinct()
                .DefaultIfEmpty($"{hostname}:{port}");
        return [.. addresses.Select(address => $"tcp://{address}")];
    }
}
