using System.Globalization;
using System.Text;
using Orchestrator.Core.Names;
using Engine = Docker.DotNet.Models;

namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>Maps Docker's inspect and list responses to the agent's view of a container. The result is null if the
/// container does not belong to this cluster.</summary>
internal static class ObservationReader
{
    private const string IPv4Any = "0.0.0.0";
    private const string IPv6Any = "::";

    public static ContainerObservation? Read(Engine.ContainerInspectResponse details, ClusterId cluster)
    {
        if (details.ID is not { Length: > 0 } id || details.State is not { } state ||
            ContainerLabels.Owner(details.Config?.Labels, cluster) is not { } task)
            return null;
        var startedAt = EngineTime.Parse(state.StartedAt);
        var containerState = ToContainerState(state.Status, startedAt is not null);
        return new ContainerObservation(id, task, containerState)
        {
            NameInPod = ContainerLabels.NameInPodOf(details.Config?.Labels, task),
            Pid = containerState == ContainerState.Running ? (int)state.Pid : 0,
            ExitCode = containerState == ContainerState.Exited ? (int)state.ExitCode : null,
            OutOfMemory = state.OOMKilled,
            Health = Health(state.Health?.Status),
            HealthOutput = HealthOutput(state.Health),
            Error = state.Error ?? "",
            StartedAt = startedAt,
            FinishedAt = containerState == ContainerState.Exited ? EngineTime.Parse(state.FinishedAt) : null,
            Ports = Ports(details.NetworkSettings?.Ports),
            Exposed =
            [
                .. (details.Config?.ExposedPorts?.Keys ?? Enumerable.Empty<string>()).Select(key => key.Split('/'))
                    .Where(port => ProtocolName.Parse(port.ElementAtOrDefault(1)) == PortProtocol.Tcp)
                    .Select(port => ParsePort(port[0])).Where(number => number > 0).Order(),
            ],
            Facts = FactsReader.Read(details, ContainerLabels.NameInPodOf(details.Config?.Labels, task)),
            NewMounts = NewMountLabel.Read(details),
            Runtime = details.HostConfig?.Runtime ?? "",
            Hostname = details.Config?.Hostname ?? "",
            Tty = details.Config?.Tty ?? false,
            LogFiles = JsonLogFiles.Of(details),
        };
    }

    /// <summary>Reads a running container from a list entry, which has no PID or timestamps.</summary>
    public static ContainerObservation? Read(Engine.ContainerListResponse summary, ClusterId cluster)
    {
        if (summary.ID is not { Length: > 0 } id || ContainerLabels.Owner(summary.Labels, cluster) is not { } task)
            return null;
        return new ContainerObservation(id, task, ToContainerState(summary.State, wasStarted: true))
        {
            NameInPod = ContainerLabels.NameInPodOf(summary.Labels, task),
            Health = HealthOfStatus(summary.Status ?? ""),
            Ports = Ports(summary.Ports ?? []),
            Tty = ContainerLabels.Find(summary.Labels, LabelNames.Tty) is not null,
        };
    }

    public static string NameOf(Engine.ContainerListResponse container) =>
        container.Names?.FirstOrDefault()?.TrimStart('/') ?? container.ID;

    private static ContainerState ToContainerState(string? status, bool wasStarted) => status switch
    {
        "created" => ContainerState.Created,
        "running" or "paused" or "restarting" => ContainerState.Running,
        "removing" or "dead" when !wasStarted => ContainerState.Created,
        _ => ContainerState.Exited,
    };

    private static ContainerHealth Health(string? status) => status switch
    {
        "starting" => ContainerHealth.Starting,
        "healthy" => ContainerHealth.Healthy,
        "unhealthy" => ContainerHealth.Unhealthy,
        _ => ContainerHealth.None,
    };

    /// <summary>The last check may have no output, because it was killed together with the container.</summary>
    private static string HealthOutput(Engine.Health? health)
    {
        var tail = new OutputTail();
        foreach (var check in (health?.Log ?? []).Where(check => check.ExitCode != 0))
            tail.Add(Encoding.UTF8.GetBytes($"\n{check.Output}"));
        return tail.Text;
    }

    /// <summary>A list entry reports health only in its human-readable status.</summary>
    private static ContainerHealth HealthOfStatus(string status) => status switch
    {
        _ when status.EndsWith("(healthy)", StringComparison.Ordinal) => ContainerHealth.Healthy,
        _ when status.EndsWith("(unhealthy)", StringComparison.Ordinal) => ContainerHealth.Unhealthy,
        _ when status.EndsWith("(health: starting)", StringComparison.Ordinal) => ContainerHealth.Starting,
        _ => ContainerHealth.None,
    };

    public static ImmutableArray<PortConfig> Ports(IDictionary<string, IList<Engine.PortBinding>>? ports) => Distinct(
        from port in ports ?? ImmutableDictionary<string, IList<Engine.PortBinding>>.Empty
        from binding in port.Value ?? []
        let key = port.Key.Split('/')
        select Port(ParsePort(key[0]), key.ElementAtOrDefault(1), ParsePort(binding.HostPort), binding.HostIP));

    public static ImmutableArray<PortConfig> Ports(IList<Engine.PortSummary> ports) =>
        Distinct(ports.Select(port => Port(port.PrivatePort, port.Type, port.PublicPort ?? 0, port.IP)));

    /// <summary>IPv4 and IPv6 bind separately. If an old engine picks different ephemeral ports, IPv4 wins.</summary>
    private static ImmutableArray<PortConfig> Distinct(IEnumerable<BoundPort?> ports)
    {
        var all = ports.OfType<BoundPort>().ToArray();
        return [.. all
            .Where(port => !port.IsIPv6Any
                || !all.Any(other => !other.IsIPv6Any && SameTarget(port.Config, other.Config)))
            .Select(port => port.Config)
            .Distinct()
            .OrderBy(port => port.Target).ThenBy(port => port.Protocol).ThenBy(port => port.Published)];
    }

    private static bool SameTarget(PortConfig a, PortConfig b) => a.Target == b.Target && a.Protocol == b.Protocol;

    private static BoundPort? Port(uint target, string? protocol, uint published, string? address)
    {
        if (target == 0 || published == 0 || ProtocolName.Parse(protocol) is not { } known)
            return null;
        var config = new PortConfig
        {
            Target = target,
            Protocol = known,
            Published = published,
            Mode = PublishMode.Host,
            HostIp = address is null or IPv4Any or IPv6Any ? "" : address,
        };
        return new BoundPort(config, address == IPv6Any);
    }

    private static uint ParsePort(string? text) =>
        uint.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number : 0;

    private sealed record BoundPort(PortConfig Config, bool IsIPv6Any);
}
