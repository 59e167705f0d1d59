using Orchestrator.Control.Certificates;
using Orchestrator.Control.Stacks;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;
using Orchestrator.Core.Serialization;

namespace Orchestrator.Manager.Api.Stacks;

/// <summary>Lists, in order, the changes that roll a stack back to a revision. Pure; one per request.</summary>
/// <remarks>Objects that the revision lacks are removed. A service name is like a Kubernetes Service.</remarks>
/// <param name="state">the view of the stack's namespace</param>
internal sealed class RollbackPlan(StateSnapshot state, StackRevision revision)
{
    private readonly RollbackTarget _target = new(state, revision);
    private readonly RollbackDraft _draft = new();

    /// <exception cref="ApiException">the revision needs data that a user has removed</exception>
    public StackRollbackDto Build()
    {
        var recorded = revision.Services.Select(service => service.Spec).ToList();
        var services = InStartOrder(recorded.Where(spec => !_target.Jobs.IsSkipped(spec)));
        _draft.Warnings.AddRange(recorded.Select(_target.Jobs.WarningFor).OfType<string>());
        AddNetworks();
        var restoredFiles = new RollbackFiles(state, revision, services, _draft).AddAll();
        AddServiceNames();
        foreach (var spec in services)
            AddService(spec, restoredFiles);
        new RollbackBackupPolicies(state, revision, _draft).AddAll();
        AddRemovals();
        WarnAboutLaterRevisions();
        return new StackRollbackDto
        {
            Revision = revision.Number,
            Changes = _draft.Changes,
            Services = [.. services.Select(spec => spec.Name)],
            Warnings = _draft.Warnings,
        };
    }

    private static List<ServiceSpec> InStartOrder(IEnumerable<ServiceSpec> services)
    {
        var pending = services.ToDictionary(service => service.Name, StringComparer.OrdinalIgnoreCase);
        List<ServiceSpec> ordered = [];
        foreach (var name in pending.Keys.Order(StringComparer.Ordinal).ToList())
            Visit(name);
        return ordered;

        void Visit(string name)
        {
            if (!pending.Remove(name, out var service))
                return;
            foreach (var dependency in ServiceOptions.DependsOn.Of(service))
                Visit(dependency.Service);
            ordered.Add(service);
        }
    }

    private void AddNetworks()
    {
        foreach (var network in revision.Networks.Select(network => network.Spec))
            if (network.Labels.GetValueOrDefault(StackLabels.Namespace) == revision.Stack // not an external network
                && state.NetworkNamed(network.Name) is null)
                _draft.Restore(StackChangeDto.Network, network.Name, current: null);
    }

    private void AddServiceNames()
    {
        foreach (var name in revision.ServiceNames)
        {
            var current = state.Named(StoredKinds.ServiceNames, name.Name);
            if (current is null || !Canonical.Same(current.Spec, _target.Resolve(name)))
                _draft.Restore(StackChangeDto.ServiceName, name.Name, current);
        }
    }

    /// <param name="restoredFiles">the secrets and configs that get their earlier content</param>
    private void AddService(ServiceSpec spec, HashSet<FileId> restoredFiles)
    {
        var current = state.ServiceNamed(spec.Name);
        if (current is not null && UserCertificates.AreRenewed(state, spec, current.Spec))
            _draft.Warn($"service {spec.Name} keeps its present certificates, which expire later");
        if (current is not null && ManualRules.Describe(ManualRules.AfterRollback(current, spec)) is { } kept)
            _draft.Warn(kept);
        var hasFailed = current?.UpdateStatus is { HasFailed: true } or { State: UpdateState.RollbackPaused };
        var isUpToDate = current is not null && !hasFailed && StackObjects.AreSame(current.Spec, _target.Resolve(spec));
        if (isUpToDate && !SpecReferences.FilesOf(spec).Any(file => restoredFiles.Contains(file.Id)))
            return;
        _draft.Restore(StackChangeDto.Service, spec.Name, current);
        var mounted = spec.Template.AllMounts().Select(mount => Path.TrimEndingDirectorySeparator(mount.Source));
        foreach (var source in Pruning.WritableSourcesOf(current?.Spec).Except(mounted))
            _draft.Warn($"service {spec.Name} does not mount {source} in revision {revision.Number}: that "
                + "data is kept, but not copied");
    }

    private void AddRemovals()
    {
        var current = new StackObjects(state, revision.Stack);
        var services = current.Services.Where(item => !SkippedJobs.IsHook(item.Spec)).Select(item => item.Spec.Name);
        _draft.Remove(StackChangeDto.Service, services, except: revision.Services.Select(old => old.Spec.Name));
        var names = current.ServiceNames.Select(item => item.Spec.Name);
        _draft.Remove(StackChangeDto.ServiceName, names, except: revision.ServiceNames.Select(old => old.Name));
    }

    private void WarnAboutLaterRevisions()
    {
        var history = new StackRevisions(state, revision.Stack);
        if (_draft.Changes.Count > 0)
            WarnAboutRevertedChanges(history);
        var others = history.All.Where(item => item.Number > revision.Number).SelectMany(item => item.OtherNamespaces);
        foreach (var ns in others.Distinct())
            _draft.Warn($"the stack's objects in namespace {ns} are rolled back separately: see "
                + $"swarmnet stack history -n {ns} {revision.Stack}");
    }

    /// <summary>Warns if the rollback undoes something other than a deployment: the changes of other commands, such as
    /// <c>service update</c>, or the previous rollback.</summary>
    private void WarnAboutRevertedChanges(StackRevisions history)
    {
        var newest = history.Newest;
        if (history.HasExternalChanges) // no revision has recorded them yet
        {
            _draft.Warn($"other commands changed the stack after revision {newest!.Number}: the rollback "
                + $"reverts those changes, and keeps them as revision {newest.Number + 1}");
            return;
        }
        if (newest is { IsExternal: true } && newest.Number > revision.Number)
            _draft.Warn($"the rollback reverts revision {newest.Number}, in which other commands changed the stack: "
                + $"to go further back, see swarmnet stack history {revision.Stack}");
        if (newest is { RollbackTo: not null, HasSucceeded: true } && newest.Number == revision.Number + 1)
            _draft.Warn($"revision {revision.Number} is the one that the last rollback replaced: to go further back "
                + $"instead, see swarmnet stack history {revision.Stack}");
    }
}

internal sealed class RollbackDraft
{
    public List<StackChangeDto> Changes { get; } = [];

    public List<string> Warnings { get; } = [];

    public void Warn(string text) => Warnings.Add(text);

    public void Restore(string kind, string name, IStoreObject? current) => Changes.Add(new()
    {
        Kind = kind, Name = name, Action = current is null ? StackChangeDto.Create : StackChangeDto.Update,
    });

    public void Remove(string kind, IEnumerable<string> names, IEnumerable<string> except) => Changes.AddRange(
        names.Except(except, StringComparer.OrdinalIgnoreCase).Order(StringComparer.Ordinal)
            .Select(name => new StackChangeDto { Kind = kind, Name = name, Action = StackChangeDto.Remove }));
}
