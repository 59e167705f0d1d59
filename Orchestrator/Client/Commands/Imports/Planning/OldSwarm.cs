using System.Text.Json.Nodes;
using Orchestrator.Client.Commands.Services;
using Orchestrator.Client.Commands.Stacks;

namespace Orchestrator.Client.Commands.Imports.Planning;

/// <summary>The state of the Docker swarm that is being imported.</summary>
internal sealed record OldSwarm : ClusterSnapshot
{
    /// <summary>The manager that the state was read from.</summary>
    public string NodeId { get; init; } = "";

    public uint DataPort { get; init; }

    /// <summary>The default log driver of all services.</summary>
    public DriverDto? LogDriver { get; init; }

    /// <summary>The tasks that Swarm keeps for each slot, including the current one; negative for all.</summary>
    public long? TaskHistoryLimit { get; init; }

    public IReadOnlyList<OldService> Services { get; init; } = [];

    /// <summary>One for each standalone container on a swarm network.</summary>
    public IReadOnlyList<TaskDto> Attachments { get; init; } = [];

    public IReadOnlyList<string> PluginServices { get; init; } = [];

    /// <summary>Names of the helper services that an earlier command created to read secrets.</summary>
    public IReadOnlyList<string> SecretReaders { get; init; } = [];

    /// <summary>Whether the node can run tasks. A node that a rollback has paused is resumed later.</summary>
    public static bool IsAvailable(NodeDto node) => node.Status.State == "ready"
        && (node.Spec.Availability == "active" || node.Spec.Labels?.ContainsKey(ObjectPlan.PausedLabel) == true);

    public NetworkDto? Network(string? target) =>
        Networks.FirstOrDefault(net => net.Id == target) ?? Networks.FirstOrDefault(net => net.Name == target);

    public IEnumerable<TaskDto> TasksOf(OldService service) => Tasks.Where(task => task.ServiceId == service.Id);

    /// <summary>The tasks that Swarm runs or is about to start.</summary>
    public IEnumerable<TaskDto> DesiredOf(OldService service) =>
        TasksOf(service).Where(task => task.DesiredState is "ready" or "running");

    /// <summary>The newest task of each slot, or of each node, that has a live container.</summary>
    public IReadOnlyList<TaskDto> RunningOf(OldService service) =>
        [.. NewestPerSlot(service, task => task is { DesiredState: "running", Status.State: "starting" or "running" })];

    /// <summary>A job, or a one-time service that has succeeded. Any update would run it again.</summary>
    public bool IsJob(OldService service) => service.Spec.IsJob() || HasRunToCompletion(service);

    private bool HasRunToCompletion(OldService service) =>
        service is { Record: null, Replicas: not 0, Spec.TaskTemplate.RestartPolicy.Condition: not (null or "any") }
        && NewestPerSlot(service, _ => true).ToList() is { Count: > 0 } newest
        && newest.TrueForAll(task => task.Status.State == "complete");

    public IEnumerable<TaskDto> NewestPerSlot(OldService service, Func<TaskDto, bool> matches) => TasksOf(service)
        .Where(matches).OrderBy(task => task.Slot).ThenByDescending(task => task.CreatedAt)
        .DistinctBy(task => (task.Slot, task.Slot == 0 ? task.NodeId : null));
}

/// <summary>A Docker Swarm service. <see cref="Record"/> is null until its cutover to swarmnet has begun.</summary>
internal sealed class OldService
{
    /// <param name="json">the engine's raw response, because the DTO omits the fields that swarmnet lacks</param>
    public OldService(ServiceDto current, JsonObject json)
    {
        Current = current;
        Record = CutoverRecord.Of(json);
        Original = Record?.Restore(json) ?? json;
        Spec = ServiceClient.SpecFrom(Original);
    }

    public ServiceDto Current { get; }

    public CutoverRecord? Record { get; }

    /// <summary>The spec without the changes of a cutover.</summary>
    public JsonObject Original { get; }

    /// <inheritdoc cref="Original"/>
    public ServiceSpecDto Spec { get; }

    public string Id => Current.Id;

    public string Name => Spec.Name ?? Id;

    public string Subject => $"service {Name}"; // of an ImportFinding

    /// <summary>A stack's services are cut over together. This is the stack's name, or else the service's.</summary>
    public string CutoverUnit => StackNames.Of(Spec.Labels) ?? Name;

    public bool IsGlobal => Spec.Mode?.Global is not null;

    /// <summary>Null unless the mode is replicated.</summary>
    public int? Replicas => Spec.Mode?.Replicated is { } mode ? (int)Math.Min(mode.Replicas ?? 1, int.MaxValue) : null;

    /// <summary>A service without replicas still has the data of its first slot.</summary>
    public IEnumerable<int> Slots => IsGlobal ? [0] : Enumerable.Range(1, Math.Max(1, Replicas ?? 1));

    public bool HasLeftSwarm => Record is { HasLeftSwarm: true };

    public IReadOnlyList<NetworkAttachmentDto> Networks =>
        Spec.TaskTemplate?.Networks is [_, ..] networks ? networks : Spec.Networks ?? [];
}
