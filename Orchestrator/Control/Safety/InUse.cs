using Orchestrator.Control.Backups;
using Orchestrator.Control.Gateway;
using Orchestrator.Control.Volumes;

namespace Orchestrator.Control.Safety;

/// <summary>Decides whether a volume, network, secret, config or image is in use, which protects it from removal and
/// pruning. An object is in use if a spec from <see cref="SpecsOf"/> refers to it, even if no task runs. Results are
/// cached, so create one instance for each decision. Pure. A "file" is a secret or a config.</summary>
/// <param name="state">if it is scoped to a namespace, only references from that namespace are found</param>
public sealed class InUse(StateSnapshot state)
{
    public VolumeReferences Volumes => field ??= new(state, Specs);

    /// <summary>For <c>volume rm --force</c>: a service that a user has scaled to 0 does not count.</summary>
    public VolumeReferences VolumesUnlessScaledToZero =>
        field ??= new(state, [.. Specs.Where(use => !IsScaledToZero(use.Service))]);

    private (Service Service, ServiceSpec Spec)[] Specs => field ??=
        [.. state.Services.Values.SelectMany(service => SpecsOf(state, service), (service, spec) => (service, spec))];

    private ILookup<string, Service> ServicesByNetwork => field ??= (
        from use in Specs
        from network in SpecReferences.Of(use.Spec, ReferenceKind.Network)
            .Union(state.NetworksOf(use.Spec).Select(x => x.Key))
        select (network, use.Service)).ToLookup(use => use.network, use => use.Service);

    /// <summary>The specs from which a task may start without any user action: the current spec, the rollback target of
    /// an unfinished update, and the specs of unfinished job runs and of tasks that are not replaced yet.</summary>
    public static IEnumerable<ServiceSpec> SpecsOf(StateSnapshot state, Service service)
    {
        if (service.Revision == 1) // it was never updated, so it has no other spec
            return [service.Spec];
        var revisions = state.ActiveTasksOf(service.Id)
            .Where(task => !task.Status.State.IsTerminal() || service.UpdateStatus is { IsPaused: true })
            .Select(task => task.Revision).ToHashSet();
        revisions.UnionWith((service.Job?.Runs ?? []).Where(run => run.IsActive).Select(run => run.Revision));
        if (service.UpdateStatus is { State: UpdateState.Updating or UpdateState.Paused, From: { } rollbackTarget })
            revisions.Add(rollbackTarget);
        revisions.Remove(service.TemplateRevision); // the current spec is prepended instead
        return revisions.Order().Select(number => state.Revision(service.Id, number)?.Spec).OfType<ServiceSpec>()
            .Prepend(service.Spec);
    }

    public IEnumerable<Service> ServicesOf(SecretOrConfig file) => Specs
        .Where(use => SpecReferences.Include(use.Spec, file)).Select(use => use.Service)
        .DistinctBy(service => service.Id);

    public bool IsUsed(SecretOrConfig file) => ServicesOf(file).Any() || DnsDomainsOf(file).Any()
        || BackupPolicyOf(file) is not null || BackupRunOf(file) is not null;

    public IEnumerable<Service> ServicesOf(NetworkId network) =>
        ServicesByNetwork[network.Value].DistinctBy(service => service.Id);

    /// <summary>The other services, of any namespace, that use the server for forward authentication.</summary>
    public IEnumerable<Service> ServicesOf(Service server) =>
        AuthServers.ProtectedServicesOf(state, server.Id).Where(user => user.Id != server.Id);

    public bool IsUsed(NetworkId network) =>
        state.IndexEntries.StartingWith(IndexKey.OnNetwork(network)).Any() || ServicesByNetwork.Contains(network.Value);

    public BackupPolicy? BackupPolicyOf(SecretOrConfig file) => state.All(StoredKinds.BackupPolicies).Values
        .FirstOrDefault(policy => IsReferencedByName(file, policy.Namespace, policy.Settings.Repository.Secrets()));

    public BackupRun? BackupRunOf(SecretOrConfig file) => state.All(StoredKinds.BackupRuns).Values
        .Where(run => run is { IsFinished: false, Error.Length: 0 }) // after an error, no further step starts
        .FirstOrDefault(run => IsReferencedByName(file, run.SourceNamespace, run.Settings.Repository.Secrets()));

    public IEnumerable<DnsDomain> DnsDomainsOf(SecretOrConfig file) => state.All(StoredKinds.Acme).Values
        .SelectMany(settings => settings.DnsDomains).Where(domain => domain.Secret == file.Id);

    /// <summary>The images of the specs in use, followed by images that only retained revisions refer to.</summary>
    public IEnumerable<UsedImage> Images() => Specs.SelectMany(use => ImagesOf(use.Spec, isForRollback: false))
        .Concat(RetainedSpecs().SelectMany(spec => ImagesOf(spec, isForRollback: true))).DistinctBy(use => use.Image);

    /// <summary>The secret and config versions that garbage collection must keep, so that a rollback to any retained
    /// service or stack revision works. This covers the specs in use too, as their revisions never expire. It must
    /// also keep the passwords that a backup repository may need.</summary>
    /// <param name="expiring">revisions that the same transaction deletes</param>
    public IEnumerable<FileId> RetainedFiles(IEnumerable<IStoreObject> expiring)
    {
        var expiringKeys = expiring.Select(revision => revision.Key).ToHashSet(StringComparer.Ordinal);
        var keptOfStacks = state.All(StoredKinds.StackRevisions).Values.Where(item => !expiringKeys.Contains(item.Key));
        var keptOfServices = state.Revisions.Values.Where(item => !expiringKeys.Contains(item.Key));
        return keptOfServices.SelectMany(revision => SpecReferences.FilesOf(revision.Spec)).Select(file => file.Id)
            .Concat(keptOfStacks.SelectMany(FilesOf)).Concat(RepositoryPasswords.RetainedVersions(state));
    }

    public static IEnumerable<FileId> FilesOf(StackRevision revision) => revision.Files.Select(file => file.Id)
        .Concat(revision.Services.SelectMany(x => SpecReferences.FilesOf(x.Spec)).Select(file => file.Id));

    /// <summary>Whether the service has 0 replicas and only a user can start it again. Services with an autoscaling
    /// policy and scheduled jobs start automatically, so they do not count.</summary>
    public static bool IsScaledToZero(Service service) =>
        service.Spec.Mode is { IsJob: false, IsGlobal: false, Replicas: 0 }
        && AutoscaleOptions.Of(service.Spec) is null;

    private IEnumerable<ServiceSpec> RetainedSpecs() => state.Revisions.Values.Select(revision => revision.Spec).Concat(
        state.All(StoredKinds.StackRevisions).Values.SelectMany(revision => revision.Services).Select(x => x.Spec));

    private static IEnumerable<UsedImage> ImagesOf(ServiceSpec spec, bool isForRollback) =>
        SpecReferences.Of(spec, ReferenceKind.Image).Select(image => new UsedImage
        {
            Image = image, Service = Namespaces.Qualify(spec.Namespace, spec.Name), IsForRollback = isForRollback,
        });

    /// <summary>Whether one of the names resolves to this secret. A name resolves to the current version.</summary>
    private static bool IsReferencedByName(SecretOrConfig file, string ns, IEnumerable<string> secrets) =>
        file is Secret { IsReplaced: false } && file.Namespace == ns
        && secrets.Contains(file.Name, StringComparer.OrdinalIgnoreCase);
}
