using Orchestrator.Client.Commands.Access;
using Orchestrator.Client.Commands.Networks;
using Orchestrator.Client.Commands.Secrets;
using Orchestrator.Client.Commands.ServiceNames;
using Orchestrator.Client.Commands.Services;
using Orchestrator.Client.Commands.Stacks.Backups;
using Orchestrator.Client.Commands.Volumes;
using Orchestrator.Client.Stacks;
using Orchestrator.Core.Options;

namespace Orchestrator.Client.Commands.Stacks;

/// <summary>
/// Turns the changes of one namespace (<see cref="StackSteps"/>) into API requests, in this order: networks, secrets
/// and configs, services, backup policies, removals. A "service name" is an object like a Kubernetes Service. The
/// requests are either submitted to a manager together, or sent one by one with their <c>SendAsync</c> functions.
/// </summary>
internal sealed class StackRequests
{
    private readonly NamespaceStep _ns;
    private readonly FileRequests _secrets;
    private readonly FileRequests _configs;
    private readonly List<StackRequest> _all = [];
    private readonly List<StackRequest> _services = [];
    private readonly Dictionary<string, StackRequest> _byActionAndName = new(StringComparer.OrdinalIgnoreCase);
    private bool _arePathsPrepared;

    public StackRequests(NamespaceStep ns)
    {
        _ns = ns;
        _secrets = new FileRequests(ns, TaskFileClient.Secret, Steps.Secrets);
        _configs = new FileRequests(ns, TaskFileClient.Config, Steps.Configs);
        Namespace = ns.IsNew || ns.Quota is not null ? WriteNamespace() : null;
        var namesByIsNew = Steps.Names.Zip(ns.Plan.ServiceNames).Where(pair => pair.First.IsChange)
            .ToLookup(pair => pair.First.Before is null);
        var replaced = Steps.ReplacedWriters(); // removed early, because another service takes over their data
        Add(Steps.Networks.Select(CreateNetwork));
        // Create service names early: version 0.3 has no dry run for them, and a rejection must leave tasks unchanged.
        Add(namesByIsNew[true].Select(pair => WriteServiceName(pair.First, pair.Second.Location)));
        Add(_secrets.Writes(ns.Plan.Secrets));
        Add(_configs.Writes(ns.Plan.Configs));
        Add(replaced.Select(service => RemoveService(service, DeploymentPhases.Change)));
        Add(BindPaths());
        // Changed names precede the services, whose tasks resolve them as soon as they start.
        Add(namesByIsNew[false].Select(pair => WriteServiceName(pair.First, pair.Second.Location)));
        AddServices();
        var backups = new BackupPolicyRequests(ns);
        Add(backups.Writes([.. _all.Where(x => x.Action is "create secret" or "rotate secret"), .. _services]));
        Add(backups.Removals());
        Add(Steps.Removed.Except(replaced).Select(service => RemoveService(service, DeploymentPhases.Prune)));
        Add(Steps.RemovedNames.Select(RemoveServiceName));
        Add(Steps.RemovedSecrets.Select(_secrets.Removal));
        Add(Steps.RemovedConfigs.Select(_configs.Removal));
    }

    /// <summary>Creates the namespace or sets its quota; null if neither is needed.</summary>
    public StackRequest? Namespace { get; }

    /// <summary>The requests inside the namespace, in the preferred order.</summary>
    public IReadOnlyList<StackRequest> All => _all;

    private Invocation Run => _ns.Run;

    private StackSteps Steps => _ns.Steps;

    /// <summary>Copies the results of the manager's dry run into the steps.</summary>
    public void ApplyResults() => _ns.Steps = Steps with
    {
        Services =
        [
            .. Steps.Services.Zip(_services.Select(request => request.Result!), (step, result) => step with
            {
                Change = result.Change, Placement = result.Placement, Warnings = result.Warnings ?? [],
            }),
        ],
    };

    /// <summary>Creates the folders of bind mounts, which must exist before the tasks start.</summary>
    /// <returns>the requests to submit</returns>
    public async Task<IEnumerable<StackRequest>> PrepareSubmissionAsync(CancellationToken ct)
    {
        var bind = _all.Find(request => request.Body is PathBindRequestDto);
        await PreparePathsAsync(_ => Task.FromResult(DeploymentBatch.ResultOf(bind!).Paths!), ct);
        return Steps.Services.Any(step => step.IsChange) ? _all : _all.Where(request => request != bind);
    }

    /// <summary>The requests will be sent one by one instead, so the bind mounts must be prepared again.</summary>
    public void AbandonSubmission() => _arePathsPrepared = false;

    private void Add(IEnumerable<StackRequest> requests)
    {
        foreach (var request in requests)
        {
            if (Namespace is not null)
                request.Prerequisites = [Namespace, .. request.Prerequisites];
            _all.Add(request);
            _byActionAndName[$"{request.Action} {request.Name}"] = request;
        }
    }

    /// <summary>Two services cannot swap domains directly, so one first parks its routes on an unused path.</summary>
    private void AddServices()
    {
        var parked = DomainSwaps.Park([.. Steps.Services.Select(
            step => new DomainSwaps.Update(step.Name, step.Before?.Spec.Labels, step.Wanted.Labels))]);
        foreach (var (index, planned) in _ns.Plan.Services.Index())
        {
            if (parked.TryGetValue(Steps.Services[index].Name, out var domains))
                Add([ParkDomains(Steps.Services[index].Before!, domains)]);
            _services.Add(WriteService(planned, index));
            Add([_services[index]]);
        }
    }

    private IEnumerable<StackRequest> EarlierRequests(string action, IEnumerable<string?> names) =>
        names.Select(name => _byActionAndName.GetValueOrDefault($"{action} {name}")).OfType<StackRequest>();

    private StackRequest WriteNamespace()
    {
        var run = _ns.ExistingRun;
        var body = new NamespaceDto { Name = _ns.Name, Quota = _ns.Quota ?? new QuotaDto() };
        return new(run, _ns.IsNew ? "create namespace" : "update namespace", body.Name, SendAsync)
        {
            Subject = $"namespace {body.Name}", Body = body,
            OutputLines = [$"{(_ns.IsNew ? "Creating" : "Updating the quota of")} namespace {body.Name}"],
            MapError = error => _ns is { IsNew: false, Plan.Name: StackNames.Applied }
                ? StackRequest.NeedsAdministrator(error)
                : error,
        };

        Task SendAsync(CancellationToken ct) =>
            _ns.IsNew ? run.Api.CreateNamespaceAsync(body, ct) : run.Api.UpdateNamespaceAsync(body, ct);
    }

    private StackRequest CreateNetwork(NetworkCreateDto network)
    {
        return new(Run, "create network", network.Name!, SendAsync)
        {
            Subject = $"network {network.Name}", Body = network, OutputLines = [$"Creating network {network.Name}"],
            Location = _ns.Plan.Networks.First(planned => planned.Name == network.Name).Location,
            Tolerates = CommonNetworks.IsMarked(network.Labels) ? IsCreatedConcurrently : null,
        };

        bool IsCreatedConcurrently(CliException e) => e.Status == 409 && CommonNetworks.IsMarked(network.Labels);

        async Task SendAsync(CancellationToken ct)
        {
            try
            {
                if ((await Run.Api.CreateNetworkAsync(network, ct)).Warning is { Length: > 0 } warning)
                    ServiceUpdateCalls.Warn(Run, [warning]);
            }
            catch (CliException e) when (IsCreatedConcurrently(e))
            {
                // A concurrent deployment has created this shared network.
            }
        }
    }

    private StackRequest WriteServiceName(ServiceNameStep step, SourceLocation location)
    {
        var (wanted, before) = step;
        return new(Run, before is null ? "create service-name" : "update service-name", wanted.Name!, SendAsync)
        {
            Subject = $"service name {wanted.Name}", Body = wanted, Location = location,
            Prerequisites = [.. EarlierRequests("create network", [wanted.Network])],
            OutputLines = [$"{(before is null ? "Creating" : "Updating")} service name {wanted.Name}"],
        };

        Task SendAsync(CancellationToken ct) => before is null
            ? Run.Api.CreateServiceNameAsync(wanted, ct)
            : Run.Api.UpdateServiceNameAsync(before, wanted, ct);
    }

    /// <summary>Pins the tasks that use a bind mount's source to the node that has its data.</summary>
    private IEnumerable<StackRequest> BindPaths()
    {
        if (StackPaths.BindRequest(Run, Steps) is { } body)
            yield return new(Run, "bind paths", _ns.Plan.Name, PreparePathsAsync)
            {
                Subject = "bind mounts", Body = body,
                // Pinning is optional with an older manager, without the permission, and if no service changes.
                Tolerates = error => PathClient.IsUnsupported(error) || error.Status == 403
                    || _services.TrueForAll(service => service.Result?.Change is { Changes.Count: 0 }),
            };
    }

    private Task PreparePathsAsync(CancellationToken ct) =>
        PreparePathsAsync(request => Run.Api.BindPathsAsync(request, ct), ct);

    /// <summary>Runs once, before the first service. Creates bind mount folders even if no task is pinned.</summary>
    private async Task PreparePathsAsync(Func<PathBindRequestDto, Task<BoundPathsDto>> bind, CancellationToken ct)
    {
        if (_arePathsPrepared)
            return;
        _arePathsPrepared = true;
        await BindFolders.CreateAsync(Run, await StackPaths.BindAsync(Run, Steps, bind), ct);
    }

    private StackRequest ParkDomains(ServiceDto service, string domains)
    {
        return new(Run, "update service", service.Spec.Name!, SendAsync) { Body = Parked(service).Spec };

        ServiceDto Parked(ServiceDto stored)
        {
            var labels = stored.Spec.Labels!.ToDictionary();
            labels[GatewayOptions.Domains.Label] = domains;
            return stored with { Spec = stored.Spec with { Labels = labels } };
        }

        async Task SendAsync(CancellationToken ct) => await Run.Api.UpdateServiceAsync(
            Parked(await Run.Api.GetServiceAsync(service.Id, ct)), rollback: false, null, ct);
    }

    private StackRequest WriteService(PlannedService planned, int index)
    {
        var step = Steps.Services[index];
        var spec = step.Wanted;
        // A rotation updates every service that uses the secret or config, even one that is about to drop it.
        var rotations = new[] { spec, step.Before?.Spec }.OfType<ServiceSpecDto>().SelectMany(x =>
            EarlierRequests("rotate secret", x.SecretNames())
                .Concat(EarlierRequests("rotate config", x.ConfigNames())));
        var line = step.Before is null
            ? $"Creating service {step.Name}"
            : $"Updating service {step.Name} (id: {step.Before.Id})";
        StackRequest[] updates = [.. rotations, .. EarlierRequests("update service", [step.Name])];
        return new(Run, step.Before is null ? "create service" : "update service", step.Name, SendAsync)
        {
            OutputLines = [line], RegistryAuth = step.RegistryAuth,
            Subject = StackConflicts.SubjectOf(planned), Location = planned.Location, Body = spec,
            IsForced = step.IsForced,
            Query = new Dictionary<string, string> { [DeploymentClient.DeployParameter] = "true" },
            Prerequisites = [.. updates, .. Prerequisites(step)],
        };

        async Task SendAsync(CancellationToken ct)
        {
            await PreparePathsAsync(ct);
            var isSent = await new ServiceSender(Run, Steps.Services[index])
                .SendAsync(FileIds.Fill(spec, _secrets.Ids, _configs.Ids), updates.Length > 0, ct);
            _services[index].Result = new() { Skipped = !isSent };
        }
    }

    private IEnumerable<StackRequest> Prerequisites(ServiceStep step) =>
    [
        .. EarlierRequests(
            "create network", (step.Wanted.TaskTemplate?.Networks ?? []).Select(network => network.Target)),
        .. EarlierRequests("create secret", step.Wanted.SecretNames()),
        .. EarlierRequests("create config", step.Wanted.ConfigNames()),
        // Send the jobs that the service depends on first. Otherwise their previous runs would satisfy the dependency.
        .. EarlierRequests("create service", step.AwaitedJobs), .. EarlierRequests("update service", step.AwaitedJobs),
    ];

    private StackRequest RemoveService(ServiceDto service, string phase) =>
        new(Run, "remove service", service.Spec.Name!, ct => Run.Api.RemoveServiceAsync(service.Id, ct))
        {
            Subject = $"removing service {service.Spec.Name}", Phase = phase,
            OutputLines = [$"Removing service {service.Spec.Name}"],
        };

    private StackRequest RemoveServiceName(ServiceNameDto name) =>
        new(Run, "remove service-name", name.Spec.Name!, ct => Run.Api.RemoveServiceNameAsync(name.Id, ct))
        {
            Subject = $"removing service name {name.Spec.Name}", Phase = DeploymentPhases.Prune,
            OutputLines = [$"Removing service name {name.Spec.Name}"],
        };
}
