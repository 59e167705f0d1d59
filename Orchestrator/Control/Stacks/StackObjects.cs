using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using Orchestrator.Control.Gateway;
using Orchestrator.Core.Serialization;

namespace Orchestrator.Control.Stacks;

/// <summary>The objects that have a stack's label. Pure.</summary>
/// <param name="state">the view of the stack's namespace</param>
public sealed class StackObjects(StateSnapshot state, string stack)
{
    /// <summary>A deployment compares each spec several times.</summary>
    private static readonly ConditionalWeakTable<ServiceSpec, byte[]> Digests = [];

    public IEnumerable<Service> Services => FeatureIndex.InStack(state, stack).Where(Owns);

    public IEnumerable<ServiceNameRecord> ServiceNames => state.All(StoredKinds.ServiceNames).Values.Where(Owns);

    /// <summary>Ordered by volume. A stack with only backup policies does not count as existing.</summary>
    public IEnumerable<BackupPolicy> BackupPolicies => state.All(StoredKinds.BackupPolicies)
        .StartingWith($"{state.Scope}/").Select(row => row.Value).Where(policy => policy.Stack == stack);

    public IEnumerable<IStoreObject> All =>
        state.Networks.Values.Where(Owns).Concat<IStoreObject>(Services).Concat(ServiceNames).Concat(Files);

    private IEnumerable<SecretOrConfig> Files =>
        state.Secrets.Values.Concat<SecretOrConfig>(state.Configs.Values).Where(Owns);

    public static string? StackOf(IStoreObject? value)
    {
        var labels = value switch
        {
            Service service => service.Spec.Labels,
            ServiceNameRecord name => name.Spec.Labels,
            SwarmNetwork network => network.Spec.Labels,
            SecretOrConfig { IsReplaced: false } file => file.Labels,
            _ => null,
        };
        return labels?.GetValueOrDefault(StackLabels.Namespace);
    }

    /// <summary>Ignores <c>ForceUpdate</c>, and the host access restrictions that the author's role adds.</summary>
    public static bool AreSame(ServiceSpec obj, ServiceSpec other) =>
        ReferenceEquals(obj, other) || DigestOf(obj).AsSpan().SequenceEqual(DigestOf(other));

    private static byte[] DigestOf(ServiceSpec spec) => Digests.GetValue(spec, static source => SHA256.HashData(
        RecordSerializer.Serialize(
            source with { Restrictions = default, Template = source.Template with { ForceUpdate = 0 } })));

    public bool Owns(IStoreObject value) => StackOf(value) == stack && ((INamespaced)value).Namespace == state.Scope;

    /// <summary>Records the stack's current objects in the revision, like a Helm release. Omits a manually set
    /// maintenance page, so that a rollback never enables or disables it.</summary>
    /// <param name="omitted">objects that are about to be pruned</param>
    public StackRevision RecordIn(StackRevision revision, IEnumerable<PlannedRemoval>? omitted = null)
    {
        var keys = (omitted ?? []).Select(removal => removal.Key).ToHashSet(StringComparer.Ordinal);
        var services = Kept(Services).OrderBy(service => service.Spec.Name, StringComparer.Ordinal).ToList();
        var names = Kept(ServiceNames).Select(name => name.Spec).OrderBy(name => name.Name, StringComparer.Ordinal)
            .ToList();
        var networks = services.SelectMany(service => service.Spec.Template.Networks)
            .Select(attachment => new NetworkId(attachment.Network)).Union(names.Select(name => name.Network))
            .Select(state.Network).OfType<SwarmNetwork>();
        return revision with
        {
            IsUnfinished = false,
            Services =
            [
                .. services.Select(service => new RecordedService
                {
                    Spec = MaintenancePages.WithoutManual(service), Revision = service.Revision,
                    RegistryAuth = service.RegistryAuth,
                }),
            ],
            ServiceNames = [.. names],
            BackupPolicies = [.. Kept(BackupPolicies).Select(RecordedBackupPolicy.Of)],
            Files =
            [
                .. Kept(Files).OrderBy(file => file.Name, StringComparer.Ordinal).Select(file => new RecordedFile
                {
                    Id = file.Id, Name = file.Name, IsSecret = file is Secret, Number = file.Number,
                    Labels = file.Labels,
                }),
            ],
            Networks = [.. networks.Select(network => new RecordedNetwork { Id = network.Id, Spec = network.Spec })],
        };

        IEnumerable<T> Kept<T>(IEnumerable<T> all) where T : IStoreObject => all.Where(obj => !keys.Contains(obj.Key));
    }
}
