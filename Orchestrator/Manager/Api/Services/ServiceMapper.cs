using Orchestrator.Control.Jobs;
using Orchestrator.Control.Nodes;
using Orchestrator.Control.Services;
using Orchestrator.Core.Access;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Gateway;
using Orchestrator.Manager.Api.Networks;
using Orchestrator.Manager.Api.Services.Specs;
using Orchestrator.Manager.Api.Stacks;

namespace Orchestrator.Manager.Api.Services;

internal static class ServiceMapper
{
    /// <param name="filled">the spec with defaults, to show instead of the stored one</param>
    public static ServiceDto ToDto(
        StateSnapshot state, Service service, Caller caller, DateTimeOffset now, ServiceSpec? filled = null) => new()
    {
        Id = service.Id.Value,
        Version = new() { Index = service.Meta.Version },
        CreatedAt = service.Meta.CreatedAt,
        UpdatedAt = service.Meta.UpdatedAt,
        Spec = ServiceSpecMapper.ToDto(VariableValues.ShownTo(caller, filled ?? state.ScaledSpecOf(service))),
        PreviousSpec = Revisions.PreviousSpec(state, service) is { } before
            ? ServiceSpecMapper.ToDto(VariableValues.ShownTo(caller, before))
            : null,
        Endpoint = Endpoint(state, service),
        UpdateStatus = UpdateStatusOf(state, service),
        JobStatus = service.Job is { } job ? Job(job, service, now) : null,
        OneShot = OneShotMapper.ToDto(state, service),
        Urls = RouteMapper.UrlsWithPorts(state, service),
    };

    public static UpdateStatusDto? UpdateStatusOf(StateSnapshot state, Service service) =>
        UpdateGate.StatusOf(state, service) is { } update ? Update(update) : null;

    /// <summary>Excludes stopping and lost tasks, whose replacements are counted instead.</summary>
    public static ServiceStatusDto Status(StateSnapshot state, Service service)
    {
        var (running, desired, completed) = (new HashSet<TaskSlot>(), new HashSet<TaskSlot>(), 0UL);
        var tasks = state.TasksOf(service.Id);
        foreach (var (_, task) in tasks)
        {
            if (task.Run != (service.Job?.LastRun ?? 0) || !task.IsDesiredToRun())
                continue;
            if (!NodeEviction.IsNodeLost(state, task) && task.Status.State != TaskState.Complete)
                desired.Add(task.SlotKey);
            if (task.Status.CurrentState == TaskState.Running && !NodeEviction.IsNodeLost(state, task))
                running.Add(task.SlotKey);
            completed += task.Status.State == TaskState.Complete ? 1UL : 0;
        }
        var mode = state.ScaledSpecOf(service).Mode;
        return new ServiceStatusDto
        {
            RunningTasks = (ulong)running.Count,
            DesiredTasks = mode.Kind switch
            {
                ModeKind.Replicated or ModeKind.ReplicatedJob => mode.Concurrency,
                ModeKind.Global or ModeKind.GlobalJob => (ulong)desired.Count,
            },
            CompletedTasks = mode.IsJob ? completed : 0,
            EarlierImages = tasks.IsEmpty ? null : Wire.OrNull([.. EarlierImagesOf(state, service)]),
        };
    }

    private static IEnumerable<string> EarlierImagesOf(StateSnapshot state, Service service) => state
        .TasksOf(service.Id).Values
        .Where(task => task.Revision != service.TemplateRevision && task.IsDesiredToRun()
            && task.Status.CurrentState == TaskState.Running && !NodeEviction.IsNodeLost(state, task))
        .Select(task => state.SpecOf(task).Template.Container.Image)
        .Except([service.Spec.Template.Container.Image]).Order(StringComparer.Ordinal);

    /// <summary>Without ports and networks, the endpoint's spec is empty, as in Docker.</summary>
    private static EndpointDto Endpoint(StateSnapshot state, Service service)
    {
        var spec = service.Spec.Endpoint;
        if (spec is null && service.IngressPorts.IsEmpty && service.VirtualAddresses.IsEmpty)
            return new EndpointDto { Spec = new EndpointSpecDto() };
        ImmutableArray<PortConfig> ports =
            [.. service.IngressPorts, .. (spec?.Ports ?? []).Where(port => port.Mode == PublishMode.Host)];
        ImmutableArray<VirtualIpDto> addresses = [.. VirtualAddresses(state, service)];
        var hasNetwork = !service.Spec.Template.Networks.IsEmpty && spec?.Mode != EndpointMode.DnsRoundRobin;
        return new EndpointDto
        {
            Spec = spec is null || (ports.IsEmpty && !hasNetwork)
                ? new EndpointSpecDto()
                : ServiceSpecMapper.Endpoint(spec),
            Ports = Wire.ListOrNull(ports, ServiceSpecMapper.Port),
            VirtualIps = Wire.OrNull(addresses),
        };
    }

    /// <summary>Only networks on which the service has an address: Prometheus rejects an entry without one.</summary>
    private static IEnumerable<VirtualIpDto> VirtualAddresses(StateSnapshot state, Service service) =>
        from address in service.VirtualAddresses
        let network = state.Network(address.Network)
        where network is not null
        from text in NetworkMapper.Addresses(network, address)
        select new VirtualIpDto { NetworkId = network.Id.Value, Addr = text };

    private static JobStatusDto Job(JobStatus job, Service service, DateTimeOffset now) => new()
    {
        JobIteration = new ObjectVersionDto { Index = job.LastRun },
        LastExecution = job.Newest?.StartedAt ?? service.Meta.CreatedAt,
        Runs = Wire.ListOrNull(job.Runs, Run),
        NextExecution = JobSchedule.TryParse(service.Spec, out var schedule, out _)
            ? schedule.NextAfter(now)
            : null,
    };

    private static JobRunDto Run(JobRun run) => new()
    {
        Number = run.Number,
        StartedAt = run.StartedAt,
        DueAt = run.DueAt,
        EndedAt = run.EndedAt,
        Outcome = ApiEnums.Of(run.Outcome),
        Message = Wire.OrNull(run.Message),
    };

    private static UpdateStatusDto Update(UpdateStatus status) => new()
    {
        State = status.State.Name(),
        StartedAt = status.StartedAt,
        CompletedAt = status.CompletedAt,
        Message = status.Message,
        Code = status.Reason switch
        {
            UpdateReason.Held => UpdateStatusDto.Held,
            UpdateReason.CanaryAnalysis => UpdateStatusDto.CanaryAnalysis,
            UpdateReason.CanaryPromoted => UpdateStatusDto.CanaryPromoted,
            UpdateReason.Unverified => UpdateStatusDto.Unverified,
            UpdateReason.None or UpdateReason.Requested => null,
        },
        Canary = status is { State: UpdateState.Paused, Canary: > 0 and var tasks, HasFailed: false } ? tasks : null,
    };
}
