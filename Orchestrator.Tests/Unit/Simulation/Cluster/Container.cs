using System.Globalization;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.Tests.Unit.Simulation.Cluster.Data;

namespace Orchestrator.Tests.Unit.Simulation.Cluster;

/// <summary>A task's simulated container. It exists whether or not the agent knows of it.</summary>
internal sealed class Container(Assignment assignment)
{
    public string Id { get; } = $"c-{assignment.TaskId}";

    public Assignment Assignment => assignment;

    public TaskId TaskId => assignment.TaskId;

    public ContainerState State { get; set; } = ContainerState.Created;

    public int? ExitCode { get; set; }

    public ContainerHealth Health { get; set; }

    public DateTimeOffset? StartedAt { get; set; }

    public int Starts { get; set; }

    /// <summary>Null unless its image has a <c>VOLUME</c>.</summary>
    public ImageMount? ImageMount { get; set; }

    /// <summary>Set by a host reboot, which the real agent detects from the boot ID.</summary>
    public TaskErrorKind? Interruption { get; set; }

    public bool Runs => State == ContainerState.Running;

    /// <summary>0 if the program does not listen.</summary>
    public int Port => PortOf(assignment.Template);

    public static int PortOf(TaskTemplate template) => template.Container.Env
        .Where(one => one.StartsWith("PORT=", StringComparison.Ordinal))
        .Select(one => int.Parse(one[5..], CultureInfo.InvariantCulture)).FirstOrDefault();

    public void Exit(int code) => (State, ExitCode, Health) = (ContainerState.Exited, code, ContainerHealth.None);

    public ContainerObservation Observe() => new(Id, TaskId, State)
    {
        ExitCode = ExitCode, Health = Health, StartedAt = StartedAt, Pid = Runs ? 1 : 0, Interruption = Interruption,
        Volumes = ImageMount?.Observe(this) ?? [],
        Facts = ImageMount is null ? null : new()
        {
            Command = [PlainSpecs.IsDatabase(assignment.ServiceName) ? "mysqld" : "app"], WritableTargets = [PlainSpecs.ImagePath],
        },
    };
}
