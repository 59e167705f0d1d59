using Docker.DotNet.Models;

namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>Diagnoses a failed container start from the engine's state: its errors vary between versions.</summary>
internal sealed class StartFailureDiagnosis(EngineClient client, EngineNetworks networks)
{
    private const string ContainerPrefix = "container:";

    /// <returns>whether a missing network was restored, so that a retry may succeed</returns>
    /// <exception cref="RuntimeException">
    /// Pending: a shared container or a network is missing; Rejected: a host port is in use
    /// </exception>
    public async Task<bool> RepairAsync(
        ContainerInspectResponse container, RuntimeException error, CancellationToken ct)
    {
        await RequireNetworkOwnerAsync(container, error, ct);
        if (await networks.RestoreAsync(container.NetworkSettings?.Networks?.Keys ?? [], ct))
            return true;
        await RequirePortsAsync(container, error, ct);
        return false;
    }

    private async Task RequireNetworkOwnerAsync(
        ContainerInspectResponse container, RuntimeException error, CancellationToken ct)
    {
        var mode = container.HostConfig?.NetworkMode ?? "";
        if (!mode.StartsWith(ContainerPrefix, StringComparison.Ordinal))
            return;
        var owner = await client.FindContainerAsync(mode[ContainerPrefix.Length..], ct);
        if (owner?.State?.Running != true)
            throw RuntimeException.Pending(
                $"the container whose network this task shares is not running: {error.Message}",
                error);
    }

    private async Task RequirePortsAsync(
        ContainerInspectResponse container, RuntimeException error, CancellationToken ct)
    {
        var requested = ObservationReader.Ports(container.HostConfig?.PortBindings);
        if (requested.IsEmpty)
            return;
        var running = await client.QueryContainersAsync(new(), ct);
        foreach (var port in requested)
        {
            var holder = running.FirstOrDefault(other => ObservationReader.Ports(other.Ports ?? [])
                .Any(taken => taken.Published == port.Published && PortUse.Overlap(taken, port)));
            if (holder is not null || !PortUse.IsFree(port))
                throw RuntimeException.Rejected(
                    $"host port {port.Published} is already in use on this node{HolderSuffix(holder, container)}: "
                    + error.Message,
                    error);
        }
    }

    private static string HolderSuffix(ContainerListResponse? holder, ContainerInspectResponse container) =>
        holder?.Names?.FirstOrDefault() is { } name
        && ContainerLabels.NamespaceOf(holder.Labels) == ContainerLabels.NamespaceOf(container.Config?.Labels)
            ? $" by container {name.TrimStart('/')}"
            : "";
}
