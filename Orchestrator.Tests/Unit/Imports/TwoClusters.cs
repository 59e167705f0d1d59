using System.Text.Json.Nodes;
using Orchestrator.Client.Commands.Imports.Planning;
using Orchestrator.Client.Commands.Services;
using Orchestrator.Contracts;
using Orchestrator.Core.Names;

namespace Orchestrator.Tests.Unit.Imports;

/// <summary>A swarm and a swarmnet cluster on the hosts a (their manager), b and c.</summary>
internal sealed class TwoClusters
{
    private static readonly string[] Hosts = ["a", "b", "c"];

    public List<NodeDto> OldNodes { get; } = [.. Hosts.Select(host => Node("old", host))];

    public List<NodeDto> NewNodes { get; } = [.. Hosts.Select(host => Node("new", host))];

    public HashSet<string> Reached { get; } = [.. Hosts];

    public Dictionary<string, JsonObject> Specs { get; } = [];

    public List<TaskDto> Tasks { get; } = [];

    public List<HostContainer> Containers { get; } = [];

    public List<DockerVolumeCopy> Volumes { get; } = [];

    public OldSwarm Old { get; set; } = new() { DataPort = 4789 };

    public NewCluster New { get; set; } = new() { Swarm = new() { Id = "cluster", DataPathPort = 4799 } };

    public HashSet<string> AssumedDown { get; } = [];

    public Dictionary<string, string> Choices { get; } = [];

    public ImportState Scene => new(
        Old with
        {
            Nodes = OldNodes, Tasks = Tasks,
            Services = [.. Specs.Select(one => new OldService(
                new ServiceDto { Id = one.Key, Spec = ServiceClient.SpecFrom(one.Value) }, one.Value))],
        },
        New with { Nodes = NewNodes, Engines = new(Reached, Containers), EngineVolumes = Volumes })
    {
        AssumedDown = AssumedDown, VolumeChoices = Choices,
    };

    public static MountDto Volume(string name) => new() { Type = "volume", Source = name, Target = "/data" };

    public static string[] Open(IEnumerable<ImportFinding> findings) =>
        [.. findings.Where(one => one.Blocks || one.Risk is not null).Select(one => one.ToString())];

    /// <param name="name">STACK_SERVICE, or a service outside a stack</param>
    /// <param name="hosts">one letter for each running replica</param>
    public JsonObject Add(string name, string hosts, MountDto? mount = null, Action<ServiceSpecDto>? change = null)
    {
        var spec = new ServiceSpecDto
        {
            Name = name,
            Labels = name.Split('_') is [var stack, _] ? new Dictionary<string, string> { [StackLabels.Namespace] = stack } : [],
            Mode = new() { Replicated = new() { Replicas = (ulong)hosts.Length } },
            TaskTemplate = new()
            {
                ContainerSpec = new() { Image = $"app@sha256:{new string('0', 64)}", Mounts = mount is null ? null : [mount] },
                Placement = new(),
            },
        };
        change?.Invoke(spec);
        foreach (var (at, host) in hosts.Index())
        {
            var id = $"{name}.{at + 1}";
            Tasks.Add(new TaskDto
            {
                Id = id, ServiceId = name, Slot = spec.Mode.Global is null ? at + 1 : 0, NodeId = $"old-{host}",
                DesiredState = "running", Status = new() { State = "running", ContainerStatus = new() { ContainerId = id } },
            });
            Containers.Add(new($"{host}", id, id) { ServiceId = name, NodeId = $"old-{host}" });
            if (mount is { Type: "volume", Source: { } source })
                Copy(source.Replace("{{.Task.Slot}}", $"{at + 1}", StringComparison.Ordinal), $"{host}");
        }
        return Specs[name] = ServiceClient.ToJson(spec)!.AsObject();
    }

    public void Copy(string volume, string host)
    {
        if (!Volumes.Exists(one => one.Name == volume && one.Host == host))
            Volumes.Add(new(host, volume, new DriverDto { Name = "local" }));
    }

    public CutoverPlan Plan(params string[] units) => CutoverPlan.For(Scene, units).Single();

    /// <summary>Leaves both clusters as a cutover does that gets as far as this phase.</summary>
    public void CutOver(CutoverPhase phase, params string[] units)
    {
        var plan = Plan(units);
        foreach (var move in plan.Services)
        {
            Specs[move.Old.Id] = (move.Record with { Phase = phase }).Constrain(Specs[move.Old.Id], [CutoverRecord.StopConstraint]);
            Containers.RemoveAll(container => container.ServiceId == move.Old.Id);
            Tasks.RemoveAll(task => task.ServiceId == move.Old.Id);
            if (phase == CutoverPhase.Moved)
                New = New with { Services = [.. New.Services, new() { Id = $"new-{move.Old.Name}", Spec = move.Spec }] };
        }
        foreach (var binding in plan.Bindings.Where(_ => phase != CutoverPhase.Stopping))
            Bind(binding.Name, binding.Host);
    }

    public void Bind(string volume, string host, string? engineName = null)
    {
        Copy(engineName ?? volume, host);
        var copy = new VolumeCopyDto
        {
            Node = host, NodeId = $"new-{host}", EngineName = engineName ?? volume, State = VolumeCopyDto.Unused,
        };
        New = New with { Volumes = [.. New.Volumes.Where(one => one.Name != volume), new() { Name = volume, Copies = [copy] }] };
    }

    private static NodeDto Node(string system, string host) => new()
    {
        Id = $"{system}-{host}", Description = new() { Hostname = host }, Status = new() { State = "ready" },
        Spec = new() { Role = host == "a" ? "manager" : "worker", Availability = "active" },
    };
}
