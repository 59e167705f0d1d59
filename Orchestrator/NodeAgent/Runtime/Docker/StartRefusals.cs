using Docker.DotNet.Models;

namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>
/// Why an engine did not start a container. Its words and statuses for it change from version to version, so it is
/// asked how things are.
/// </summary>
internal sealed class StartRefusals(EngineClient client, EngineNetworks networks)
{
    private const string OfContainer = "container:";

    /// <returns>whether another attempt may do: something was missing, and is there again</returns>
    /// <exception cref="RuntimeException">
    /// NotYet: what it shares or joins is not there; Rejected: a port of the host is taken
    /// </exception>
    public async Task<bool> MendAsync(
        ContainerInspectResponse container, RuntimeException refusal, CancellationToken ct)
    {
        await RequireNetworkOwnerAsync(container, refusal, ct);
        if (await networks.RestoreAsync(container.NetworkSettings?.Networks?.Keys ?? [], ct))
            return true;
        await RequirePortsAsync(container, refusal, ct);
        return false;
    }

    private async Task RequireNetworkOwnerAsync(
        ContainerInspectResponse container, RuntimeException refusal, CancellationToken ct)
    {
        var mode = container.HostConfig?.NetworkMode ?? "";
        if (!mode.StartsWith(OfContainer, StringComparison.Ordinal))
            return;
        var owner = await client.FindContainerAsync(mode[OfContainer.Length..], ct);
        if (owner?.State?.Running != true)
            throw new RuntimeException(
                RuntimeFailure.NotYet,
                $"the container whose network this task shares is not running: {refusal.Message}",
                refusal);
    }

    private async Task RequirePortsAsync(
        ContainerInspectResponse container, RuntimeException refusal, CancellationToken ct)
    {
        var wanted = ObservationReader.Ports(container.HostConfig?.PortBindings);
        if (wanted.IsEmpty)
            return;
        var running = await client.AskAsync((docker, token) => docker.Containers.ListContainersAsync(new(), token), ct);
        foreach (var port in wanted)
        {
            var holder = running.FirstOrDefault(other => ObservationReader.Ports(other.Ports ?? [])
                .Any(taken => taken.Published == port.Published && PortUse.Overlap(taken, port)));
            if (holder is not null || !PortUse.IsFree(port))
                throw new RuntimeException(
                    RuntimeFailure.Rejected,
                    $"host port {port.Published} is already in use on this node{By(holder, container)}: "
                    + refusal.Message,
                    refusal);
        }
    }

    private static string By(ContainerListResponse? holder, ContainerInspectResponse own) =>
        holder?.Names?.FirstOrDefault() is { } name
        && ContainerLabels.NamespaceOf(holder.Labels) == ContainerLabels.NamespaceOf(own.Config?.Labels)
            ? $" by container {name.TrimStart('/')}"
            : "";
}
