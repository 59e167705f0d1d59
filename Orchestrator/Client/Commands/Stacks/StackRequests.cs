using Orchestrator.Client.Commands.Access;
using Orchestrator.Client.Commands.Networks;
using Orchestrator.Client.Commands.Secrets;
using Orchestrator.Client.Commands.ServiceNames;
using Orchestrator.Client.Commands.Services;
using Orchestrator.Client.Commands.Stacks.Backups;
using Orchestrator.Client.Commands.Stacks.Paths;
using Orchestrator.Client.Stacks;
using Orchestrator.Core.Options;

namespace Orchestrator.Client.Commands.Stacks;

/// <summary>Turns the changes of one namespace into API requests. Normally, each request's <c>Body</c> goes to a
/// manager in one batch. If the batch is too large, each request's <c>SendAsync</c> is called.</summary>
/// <remarks>The API calls Kubernetes Services "service names", and the changes list them under <c>Names</c>. The pin
/// request ties each service with bind mounts to the node that has its data.</remarks>
internal sealed class StackRequests
{
    private readonly NamespaceDeploy _ns;
    private readonly FileRequests _secrets;
    private readonly FileRequests _configs;
    private readonly PathPinning _pinning;
    private readonly StackRequest? _pinRequest; // null if no bind mount pins a service to a node
    private readonly List<StackRequest> _all = [];
    private readonly List<StackRequest> _services = []; // in the same order as Plan.Services and Changes.Services
    private readonly Dictionary<string, StackRequest> _byActionAndName = new(StringComparer.OrdinalIgnoreCase);

    /// <summary>The order matters: a request looks up its prerequisites, by action and name, in earlier ones.</summary>
    public StackRequests(NamespaceDeploy ns)
    {
        _ns = ns;
        _secrets = new FileRequests(ns, SecretOrConfigClient.Secret, Changes.Secrets);
        _configs = new FileRequests(ns, SecretOrConfigClient.Config, Changes.Configs);
        _pinning = new PathPinning(Cli, ns);
        Namespace = ns.IsNew || ns.Quota is not null ? WriteNamespace() : null;

        Add(Changes.Networks.Select(CreateNetwork));
        // Create Kubernetes Services before any task changes, because without a dry run they may be refused.
        AddKubeServices(isNew: true);
        Add(_secrets.Writes());
        Add(_configs.Writes());
        // A pruned service must stop early if another service will write to its volumes.
        var removedEarly = Changes.ReplacedWriters();
        Add(removedEarly.Select(service => RemoveService(service, DeploymentPhases.Change)));
        _pinRequest = PinServices();
        if (_pinRequest is not null)
            Add([_pinRequest]);
        // Update Kubernetes Services before the workloads, whose tasks resolve their DNS names as soon as they start.
        AddKubeServices(isNew: false);
        AddServices();
        if (ns.Plan.PathTable is { } table)
            Add([PathTableUpdate.RequestFor(Cli, ns.Plan.Name, table)]);
        var backups = new BackupPolicyRequests(ns);
        Add(backups.Writes(after: [.. _all.Where(x => x.Action is "create secret" or "rotate secret"), .. _services]));

        Add(backups.Removals());
        Add(Changes.Removed.Except(removedEarly).Select(service => RemoveService(service, DeploymentPhases.Prune)));
        Add(Changes.RemovedNames.Select(RemoveKubeService));
        Add(Changes.RemovedSecrets.Select(_secrets.Removal));
        Add(Changes.RemovedConfigs.Select(_configs.Removal));
    }

    /// <summary>Creates the namespace or sets its quota; null if neither is needed.</summary>
    public StackRequest? Namespace { get; }

    /// <summary>The requests inside the namespace, in the preferred order.</summary>
    public IReadOnlyList<StackRequest> All => _all;

    private Invocation Cli => _ns.Cli;

    private StackChanges Changes => _ns.Changes;

    /// <summary>Copies the results of the manager's dry run into the service changes.</summary>
    public void ApplyResults(ComposeHint hint)
    {
        var services = Changes.Services.Zip(_services.Select(request => request.Result!), (change, result) =>
            change with
            {
                Diff = result.Change, Placement = result.Placement, Warnings = hint.Take(change.Name, result),
                Differences = result.Differences ?? [],
            });
        _ns.Changes = Changes with { Services = [.. services] };
    }

    /// <summary>Before a batch: reports the dry run's pins, and creates missing bind mount folders.</summary>
    /// <returns>the requests to submit; the pin request is omitted if no service changes</returns>
    public async Task<IEnumerable<StackRequest>> PrepareSubmissionAsync(CancellationToken ct)
    {
        await _pinning.PrepareFromDryRunAsync(_pinRequest, ct);
        return Changes.Services.Any(change => change.IsChange) ? _all : _all.Where(x => x != _pinRequest);
    }

    /// <summary>The batch was not submitted, so the pin request must still be sent on its own.</summary>
    public void AbandonSubmission() => _pinning.Reset();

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

    /// <summary>Two services cannot swap domains directly, so one first moves its routes to a temporary path.</summary>
    private void AddServices()
    {
        var temporaryDomainsByService = DomainSwaps.Park([.. Changes.Services.Select(
            change => new DomainSwaps.Update(change.Name, change.Current?.Spec.Labels, change.Desired.Labels))]);
        foreach (var (index, planned) in _ns.Plan.Services.Index())
        {
            if (temporaryDomainsByService.TryGetValue(Changes.Services[index].Name, out var domains))
                Add([SetTemporaryDomains(Changes.Services[index].Current!, domains)]);
            _services.Add(WriteService(planned, index));
            Add([_services[index]]);
        }
    }

    private IEnumerable<StackRequest> EarlierRequests(string action, IEnumerable<string?> names) =>
        names.Select(name => _byActionAndName.GetValueOrDefault($"{action} {name}")).OfType<StackRequest>();

    private StackRequest WriteNamespace()
    {
        var cli = _ns.ExistingCli; // scoped to the default namespace if this one does not exist yet
        // "swarmnet apply" puts its objects in the stack StackNames.Applied.
        var isQuotaUpdateByApplyCommand = _ns is { IsNew: false, Plan.Name: StackNames.Applied };
        var body = new NamespaceDto { Name = _ns.Name, Quota = _ns.Quota ?? new QuotaDto() };
        return new(cli, _ns.IsNew ? "create namespace" : "update namespace", body.Name, SendAsync)
        {
            Subject = $"namespace {body.Name}", Body = body,
            OutputLines = [$"{(_ns.IsNew ? "Creating" : "Updating the quota of")} namespace {body.Name}"],
            MapError = error => isQuotaUpdateByApplyCommand ? StackRequest.NeedsAdministrator(error) : error,
        };

        Task SendAsync(CancellationToken ct) =>
            _ns.IsNew ? cli.Api.CreateNamespaceAsync(body, ct) : cli.Api.UpdateNamespaceAsync(body, ct);
    }

    private StackRequest CreateNetwork(NetworkCreateDto network)
    {
        var isSharedByAllManifests = NamespaceNetworks.HasLabel(network.Labels);
        return new(Cli, "create network", network.Name!, SendAsync)
        {
            Subject = $"network {network.Name}", Body = network, OutputLines = [$"Creating network {network.Name}"],
            Location = _ns.Plan.Networks.First(planned => planned.Name == network.Name).Location,
            Tolerates = isSharedByAllManifests ? IsCreatedConcurrently : null,
        };

        bool IsCreatedConcurrently(CliException e) => e.Status == 409 && isSharedByAllManifests;

        async Task SendAsync(CancellationToken ct)
        {
            try
            {
                if ((await Cli.Api.CreateNetworkAsync(network, ct)).Warning is { Length: > 0 } warning)
                    Cli.Warn([warning]);
            }
            catch (CliException e) when (IsCreatedConcurrently(e))
            {
                // A concurrent deployment has created this shared network.
            }
        }
    }

    private StackRequest? PinServices()
    {
        if (_pinning.RequestBody() is not { } body)
            return null;
        return new(Cli, "bind paths", _ns.Plan.Name, _pinning.SendAndPrepareAsync)
        {
            Subject = "bind mounts", Body = body,
            // Pinning is optional without the permission, and if no service changes.
            Tolerates = error => error.Status == 403
                || _services.TrueForAll(service => service.Result?.Change is { Changes.Count: 0 }),
        };
    }

    private StackRequest SetTemporaryDomains(ServiceDto service, string domains)
    {
        return new(Cli, "update service", service.Spec.Name!, SendAsync) { Body = WithDomains(service).Spec };

        ServiceDto WithDomains(ServiceDto stored)
        {
            var labels = stored.Spec.Labels!.ToDictionary();
            labels[GatewayOptions.Domains.Label] = domains;
            return stored with { Spec = stored.Spec with { Labels = labels } };
        }

        async Task SendAsync(CancellationToken ct) => await Cli.Api.UpdateServiceAsync(
            WithDomains(await Cli.Api.GetServiceAsync(service.Id, ct)), rollback: false, null, ct);
    }

    private StackRequest WriteService(PlannedService planned, int index)
    {
        var change = Changes.Services[index];
        var spec = change.Desired;
        // A rotation updates every service that uses the secret or config, even one that is about to drop it.
        var rotations = new[] { spec, change.Current?.Spec }.OfType<ServiceSpecDto>().SelectMany(version =>
            EarlierRequests("rotate secret", version.SecretNames())
                .Concat(EarlierRequests("rotate config", version.ConfigNames())));
        var line = change.Current is null
            ? $"Creating service {change.Name}"
            : $"Updating service {change.Name} (id: {change.Current.Id})";
        var parameter = change.MayFinish ? ServiceClient.MayFinishParameter : DeploymentClient.DeployParameter;
        StackRequest[] earlierUpdates = [.. rotations, .. EarlierRequests("update service", [change.Name])];
        return new(Cli, change.Current is null ? "create service" : "update service", change.Name, SendAsync)
        {
            OutputLines = [line], RegistryAuth = change.RegistryAuth,
            Subject = StackConflicts.SubjectOf(planned), Location = planned.Location, Body = spec,
            IsForced = change.IsForced,
            Query = new Dictionary<string, string> { [parameter] = "true" },
            Prerequisites = [.. earlierUpdates.Union(Prerequisites(change))],
        };

        async Task SendAsync(CancellationToken ct)
        {
            await _pinning.SendAndPrepareAsync(ct); // does nothing if the pin request has been sent
            var isSent = await new ServiceSender(Cli, Changes.Services[index]) // as updated by ApplyResults
                .SendAsync(FileIds.Fill(spec, _secrets.Ids, _configs.Ids), isStale: earlierUpdates.Length > 0, ct);
            _services[index].Result = new() { Skipped = !isSent };
        }
    }

    private IEnumerable<StackRequest> Prerequisites(ServiceChange change) =>
    [
        .. EarlierRequests(
            "create network", (change.Desired.TaskTemplate?.Networks ?? []).Select(network => network.Target)),
        .. from needed in WritePrerequisites.OfService(
               change.Desired.Labels, change.Desired.SecretNames(), change.Desired.ConfigNames())
           from verb in (string[])["create", "update", "rotate"]
           from request in EarlierRequests($"{verb} {needed.Kind}", [needed.Name])
           select request,
    ];

    private StackRequest RemoveService(ServiceDto service, string phase) =>
        new(Cli, "remove service", service.Spec.Name!, ct => Cli.Api.RemoveServiceAsync(service.Id, ct))
        {
            Subject = $"removing service {service.Spec.Name}", Phase = phase,
            OutputLines = [$"Removing service {service.Spec.Name}"],
        };

    private void AddKubeServices(bool isNew)
    {
        foreach (var (change, planned) in Changes.Names.Zip(_ns.Plan.ServiceNames))
            if (isNew == (change.Current is null) && change.IsChange)
                Add([WriteKubeService(change, planned.Location)]);
    }

    private StackRequest WriteKubeService(ServiceNameChange change, SourceLocation location)
    {
        var (desired, current) = change;
        return new(Cli, current is null ? "create service-name" : "update service-name", desired.Name!, SendAsync)
        {
            Subject = $"service name {desired.Name}", Body = desired, Location = location,
            Prerequisites = [.. EarlierRequests("create network", [desired.Network])],
            OutputLines = [$"{(current is null ? "Creating" : "Updating")} service name {desired.Name}"],
        };

        Task SendAsync(CancellationToken ct) => current is null
            ? Cli.Api.CreateServiceNameAsync(desired, ct)
            : Cli.Api.UpdateServiceNameAsync(current, desired, ct);
    }

    private StackRequest RemoveKubeService(ServiceNameDto name) =>
        new(Cli, "remove service-name", name.Spec.Name!, ct => Cli.Api.RemoveServiceNameAsync(name.Id, ct))
        {
            Subject = $"removing service name {name.Spec.Name}", Phase = DeploymentPhases.Prune,
            OutputLines = [$"Removing service name {name.Spec.Name}"],
        };
}
