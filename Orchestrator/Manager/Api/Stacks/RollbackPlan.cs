using Orchestrator.Contracts;
using Orchestrator.Control.Certificates;
using Orchestrator.Control.Gateway;
using Orchestrator.Control.Stacks;
using Orchestrator.Control.Store;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;
using Orchestrator.Core.Serialization;

namespace Orchestrator.Manager.Api.Stacks;

/// <summary>Lists, in order, the changes that roll a stack back to a revision. Pure; one per request.</summary>
/// <remarks>Objects that the revision lacks are removed. "File" covers secrets and configs. A service name is an object
/// like a Kubernetes Service. A hook is the job of a Helm hook.</remarks>
/// <param name="state">the view of the stack's namespace</param>
internal sealed class RollbackPlan(StateSnapshot state, StackRevision revision)
{
    private readonly RollbackTarget _target = new(state, revision);
    private readonly StackObjects _currentObjects = new(state, revision.Stack);
    private readonly List<StackChangeDto> _changes = [];
    private readonly List<string> _warnings = [];
    private readonly HashSet<FileId> _restoredFiles = [];

    /// <exception cref="ApiException">the revision needs data that a user has removed</exception>
    public StackRollbackDto Build()
    {
        var services = InStartOrder(revision.Services.Where(service => !_target.IsSkipped(service.Spec)));
        WarnAboutSkippedJobs();
        AddNetworks();
        foreach (var file in StackRetention.FilesOf(state, revision))
            AddFile(file, services);
        AddServiceNames();
        services.ForEach(AddService);
        foreach (var job in revision.Services.Select(service => _target.WithoutRetries(service.Spec)))
            if (job is not null)
                AddCreateOrUpdate(StackChangeDto.Service, job.Name, state.ServiceNamed(job.Name));
        AddBackupPolicies();
        RemoveLaterBackupPolicies();
        AddRemovals();
        WarnAboutLaterRevisions();
        return new StackRollbackDto
        {
            Revision = revision.Number,
            Changes = _changes,
            Services = [.. services.Select(service => service.Spec.Name)],
            Warnings = _warnings,
        };
    }

    private void AddNetworks()
    {
        foreach (var network in revision.Networks.Select(network => network.Spec))
            if (network.Labels.GetValueOrDefault(StackLabels.Namespace) == revision.Stack // not an external network
                && state.NetworkNamed(network.Name) is null)
                AddCreateOrUpdate(StackChangeDto.Network, network.Name, current: null);
    }

    private void AddServiceNames()
    {
        foreach (var name in revision.ServiceNames)
        {
            var current = state.Named(StoredKinds.ServiceNames, name.Name);
            if (current is null || !Canonical.Same(current.Spec, _target.Resolve(name)))
                AddCreateOrUpdate(StackChangeDto.ServiceName, name.Name, current);
        }
    }

    private void AddRemovals()
    {
        var specs = _currentObjects.Services.Select(item => item.Spec).Where(spec => !RollbackTarget.IsHook(spec));
        Remove(StackChangeDto.Service, specs.Select(spec => spec.Name), revision.Services.Select(old => old.Spec.Name));
        var names = _currentObjects.ServiceNames.Select(item => item.Spec.Name);
        Remove(StackChangeDto.ServiceName, names, revision.ServiceNames.Select(old => old.Name));
    }

    private static List<RecordedService> InStartOrder(IEnumerable<RecordedService> services)
    {
        var pending = services.ToDictionary(service => service.Spec.Name, StringComparer.OrdinalIgnoreCase);
        List<RecordedService> ordered = [];
        foreach (var name in pending.Keys.Order(StringComparer.Ordinal).ToList())
            Visit(name);
        return ordered;

        void Visit(string name)
        {
            if (!pending.Remove(name, out var service))
                return;
            foreach (var dependency in ServiceOptions.DependsOn.Of(service.Spec))
                Visit(dependency.Service);
            ordered.Add(service);
        }
    }

    private static BackupAdvice AdviceFor(BackupPolicy policy)
    {
        var repository = policy.Settings.Repository;
        return new(policy.Volume, repository.Location, repository.PasswordSecret)
        {
            AccessKeySecret = repository.AccessKeySecret, SecretKeySecret = repository.SecretKeySecret,
            Region = repository.Region, HasCertificates = repository.CaCertificates is { Length: > 0 },
        };
    }

    private void WarnAboutSkippedJobs()
    {
        foreach (var job in revision.Services.Select(service => service.Spec).Where(_target.IsSkippedMigration))
            if (state.ServiceNamed(job.Name) is not { } kept || !StackObjects.AreSame(kept.Spec, _target.Resolve(job)))
                _warnings.Add($"one-shot service {job.Name} does not run again, because it may be a migration: to run "
                    + "its earlier version, deploy the earlier files");
        foreach (var job in revision.Services.Select(service => service.Spec).Where(_target.MayRepeatWork))
            _warnings.Add($"service {job.Name} is not started again, because it may be a one-shot that changes data: "
                + "to run it, deploy the earlier files");
        foreach (var job in revision.Services.Select(service => service.Spec).Where(_target.ReplacesPendingMigration))
            _warnings.Add($"one-shot service {job.Name} runs in its earlier version instead of the one that was "
                + "waiting, on data that a newer version may have changed");
        foreach (var job in revision.Services.Select(service => service.Spec).Where(_target.MayBeHook))
            if (!RollbackTarget.IsHook(job) && state.ServiceNamed(job.Name) is null)
                _warnings.Add($"job {job.Name} is not created again, because it may be an install hook: deploy its "
                    + "manifest to run it");
    }

    private void AddFile(RecordedFile file, List<RecordedService> services)
    {
        var (kind, current) = (RollbackTarget.KindOf(file), _target.CurrentVersionOf(file));
        if (_target.RecordedVersionOf(file) is not { } content) // the revision's version of the file was removed
        {
            if (current is not null)
                _warnings.Add($"{kind} {file.Name} keeps its present content: that of revision {revision.Number} was "
                    + "removed");
            else if (services.Exists(service => SpecReferences.FilesOf(service.Spec).Any(item => item.Id == file.Id)))
                throw ApiException.Missing($"revision {revision.Number} needs {kind} {file.Name}, which was removed: "
                    + $"create it again with swarmnet {kind} create {file.Name} FILE");
        }
        else if (current is null || !RollbackTarget.HaveSameContent(current, content))
        {
            if (current is Secret && IsUsedByBackups(file.Name))
            {
                _warnings.Add($"secret {file.Name} keeps its present content, which opens a backup repository");
                return;
            }
            if (current is Secret secret && IsOnlyForGateway(secret, services))
            {
                _warnings.Add($"secret {file.Name} keeps its present content, so that no revoked password or replaced "
                    + $"certificate returns. To restore it: swarmnet secret rollback {file.Name}"
                    + Namespaces.Flag(revision.Namespace));
                return;
            }
            _restoredFiles.Add(file.Id);
            AddCreateOrUpdate(kind, file.Name, current);
        }
        else if (_currentObjects.Owns(current) && !current.Labels.SequenceEqual(file.Labels)) // only the labels differ
            AddCreateOrUpdate(kind, file.Name, current);
    }

    private void AddService(RecordedService recorded)
    {
        var (spec, current) = (recorded.Spec, state.ServiceNamed(recorded.Spec.Name));
        if (current is not null && UserCertificates.AreRenewed(state, spec, current.Spec))
            _warnings.Add($"service {spec.Name} keeps its present certificates, which expire later");
        var hasFailed = current?.UpdateStatus is { HasFailed: true } or { State: UpdateState.RollbackPaused };
        if (current is not null && !hasFailed && StackObjects.AreSame(current.Spec, _target.Resolve(spec))
            && !SpecReferences.FilesOf(spec).Any(file => _restoredFiles.Contains(file.Id)))
            return;
        AddCreateOrUpdate(StackChangeDto.Service, spec.Name, current);
        foreach (var source in Pruning.WritableSourcesOf(current?.Spec)
            .Except(spec.Template.AllMounts().Select(mount => Path.TrimEndingDirectorySeparator(mount.Source))))
            _warnings.Add($"service {spec.Name} does not mount {source} in revision {revision.Number}: that "
                + "data is kept, but not copied");
    }

    /// <summary>Whether only the gateway reads the secret. A certificate must cover the revision's hosts.</summary>
    private bool IsOnlyForGateway(Secret secret, List<RecordedService> services)
    {
        var specs = services.ConvertAll(service => service.Spec);
        var hosts = DomainSecrets.UsersOf(state, secret).SelectMany(service => HostsOf(service.Spec)).ToList();
        var recordedHosts = specs.Where(spec => GatewayOptions.SecretsOf(spec).Contains(secret.Name))
            .SelectMany(HostsOf).ToList();
        var hasPasswords = specs.Exists(spec => GatewayOptions.PasswordFilesOf(spec.Labels).Contains(secret.Name));
        return recordedHosts.Count > 0 && (hasPasswords || recordedHosts.TrueForAll(hosts.Contains))
            && !specs.SelectMany(spec => spec.Template.AllSecrets()).Any(file => file.Name == secret.Name);

        static IEnumerable<string> HostsOf(ServiceSpec spec) =>
            GatewayOptions.RoutesOf(spec).Select(route => route.Host);
    }

    private bool IsUsedByBackups(string secret) => state.All(StoredKinds.BackupPolicies).Values.Any(
        policy => policy.Settings.Repository.Secrets().Contains(secret, StringComparer.OrdinalIgnoreCase));

    private void AddBackupPolicies()
    {
        foreach (var recorded in revision.BackupPolicies)
        {
            var volume = recorded.Volume;
            var current =
                state.All(StoredKinds.BackupPolicies).GetValueOrDefault(BackupPolicy.KeyOf(revision.Namespace, volume));
            if (current?.Stack == revision.Stack
                && _target.Resolve(recorded).Settings.Retention != recorded.Settings.Retention)
                _warnings.Add($"volume {volume} keeps its longer retention, so that the rollback deletes no snapshots");
            if (current is null)
                AddCreateOrUpdate(StackChangeDto.BackupPolicy, volume, current);
            else if (current.Stack != revision.Stack)
                _warnings.Add($"the backup policy of volume {volume} is kept: it no longer belongs to the stack");
            else if (!Canonical.Same(RecordedBackupPolicy.Of(current), _target.Resolve(recorded)))
            {
                AddCreateOrUpdate(StackChangeDto.BackupPolicy, volume, current);
                var next = recorded.Settings.Repository;
                if (AdviceFor(current).MovedTo(next.Location, next.PasswordSecret) is { } moved)
                    _warnings.Add(moved);
            }
        }
    }

    /// <summary>Removes the policies added after the revision, unless they protect data that outlives it.</summary>
    private void RemoveLaterBackupPolicies()
    {
        var revertsServices = _changes.Exists(change => change.Kind == StackChangeDto.Service);
        var mounted = revision.Services.SelectMany(service => service.Spec.Template.AllMounts())
            .Select(mount => mount.Source).ToHashSet(StringComparer.Ordinal);
        List<string> removed = [];
        foreach (var policy in _currentObjects.BackupPolicies
            .ExceptBy(revision.BackupPolicies.Select(policy => policy.Volume), policy => policy.Volume))
        {
            var kept = $"the backup policy of volume {policy.Volume} is kept";
            if (policy.IsAdopted)
                _warnings.Add($"{kept}: it existed before the stack declared it");
            else if (revertsServices && mounted.Contains(policy.Volume))
                _warnings.Add($"{kept}: to end its backups, deploy the stack without it and with --prune");
            else
            {
                _warnings.Add(AdviceFor(policy).Removed());
                removed.Add(policy.Volume);
            }
        }
        Remove(StackChangeDto.BackupPolicy, removed, recorded: []);
    }

    private void WarnAboutLaterRevisions()
    {
        var history = new StackRevisions(state, revision.Stack);
        if (_changes.Count > 0 && history.HasExternalChanges)
            _warnings.Add($"other commands changed the stack after revision {history.Newest!.Number}: the rollback "
                + $"reverts those changes, and keeps them as revision {history.Newest.Number + 1}");
        else if (_changes.Count > 0 && history.Newest is { IsExternal: true } newest && newest.Number > revision.Number)
            _warnings.Add($"the rollback reverts revision {newest.Number}, in which other commands changed the stack: "
                + $"to go further back, see swarmnet stack history {revision.Stack}");
        var isIntact = history.Newest is { RollbackTo: not null, HasSucceeded: true } && !history.HasExternalChanges;
        if (_changes.Count > 0 && isIntact && history.Newest!.Number == revision.Number + 1)
            _warnings.Add($"revision {revision.Number} is the one that the last rollback replaced: to go further back "
                + $"instead, see swarmnet stack history {revision.Stack}");
        var others = history.All.Where(item => item.Number > revision.Number).SelectMany(item => item.OtherNamespaces);
        foreach (var ns in others.Distinct())
            _warnings.Add($"the stack's objects in namespace {ns} are rolled back separately: see "
                + $"swarmnet stack history -n {ns} {revision.Stack}");
    }

    private void AddCreateOrUpdate(string kind, string name, IStoreObject? current) => _changes.Add(new()
    {
        Kind = kind, Name = name, Action = current is null ? StackChangeDto.Create : StackChangeDto.Update,
    });

    private void Remove(string kind, IEnumerable<string> current, IEnumerable<string> recorded) => _changes.AddRange(
        current.Except(recorded, StringComparer.OrdinalIgnoreCase).Order(StringComparer.Ordinal)
            .Select(name => new StackChangeDto { Kind = kind, Name = name, Action = StackChangeDto.Remove }));
}
