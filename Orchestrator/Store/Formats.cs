using Orchestrator.Model;

namespace Orchestrator.Store;

/// <summary>
/// Which format a transaction needs. While a manager is older than the others, everybody writes what that one can read:
/// what needs more is refused until the state's <see cref="StateSnapshot.Level"/> has risen. Pure.
/// </summary>
public static class Formats
{
    /// <summary>Of the first release; every manager that still runs knows it.</summary>
    public const int Lowest = 4;

    /// <summary>Networks, and all that has addresses on them.</summary>
    public const int Networks = 5;

    /// <summary>
    /// Leaders say when an update is through: under an older one its status would stay "updating" for ever.
    /// </summary>
    public const int UpdateProgress = 6;

    /// <summary>Credentials for a rollback, notices of tasks, and what agents are able to do.</summary>
    public const int Images = 7;

    /// <summary>
    /// How updates go: since when tasks run, what failed, and the way back. Services with a task on each node, and
    /// jobs.
    /// </summary>
    public const int Lifecycle = 8;

    /// <summary>Secrets and configs, and services that name them.</summary>
    public const int Secrets = 9;

    /// <summary>From it on all managers keep the same events.</summary>
    public const int Events = Secrets;

    /// <summary>Hooks for events and for services, and revisions that one of them made.</summary>
    public const int Hooks = Secrets;

    /// <summary>Volumes, and the other records that version 0.3 added.</summary>
    public const int Volumes = 10;

    /// <summary>The lowest format whose readers miss nothing of it.</summary>
    public static int Of(Transaction transaction)
    {
        var format = Math.Max(transaction.Format, Lowest);
        foreach (var change in transaction.Changes)
        {
            if (change.Table >= Table.Volumes || NeedsFormat10(change.Value))
                return Math.Max(format, Volumes);
            if (change.Table > Table.Containers || NeedsSecrets(change.Value))
                format = Math.Max(format, Secrets);
            if (NeedsLifecycle(change.Value))
                format = Math.Max(format, Lifecycle);
            if (NeedsImages(change.Value))
                format = Math.Max(format, Images);
            if (change.Table > Table.Tasks || NeedsNetworks(change.Value))
                format = Math.Max(format, Networks);
        }
        return format;
    }

    private static bool NeedsFormat10(IStoreObject? value) => value switch
    {
        SwarmNetwork { ExtraSubnets.IsEmpty: false } => true,
        Node { Description.Networking: { Routes.IsEmpty: false } or { SupportsExtraSubnets: true } } => true,
        AttachedContainer container => !container.Names.IsEmpty,
        Service { Spec: { MatchesEitherDay: true } or { Template.Container.NoNewPrivileges: true } } => true,
        ServiceRevision { Spec: { MatchesEitherDay: true } or { Template.Container.NoNewPrivileges: true } } => true,
        Node { Description.Volumes: not null } => true,
        Node { Status.IsDataPathDown: true } => true,
        _ => false,
    };

    private static bool NeedsSecrets(IStoreObject? value) => value switch
    {
        Service service => service.Spec.Template.Container.NamesFiles,
        ServiceRevision revision => revision.Spec.Template.Container.NamesFiles || revision.MadeBy.Length > 0,
        _ => false,
    };

    private static bool NeedsLifecycle(IStoreObject? value) => value switch
    {
        ServiceTask task => task.RunningSince is not null || task.OnlyNode is not null || task.Run != 0
            || task.Eviction is { Drains: true } || task.Restart is { UpdateFailedAt: not null } or { Failed: not 0 },
        Service service => service.UpdateStatus is { From: not null } or { Slots: not 0 } || service.Job is not null,
        _ => false,
    };

    private static bool NeedsImages(IStoreObject? value) => value switch
    {
        ServiceTask task => task.Status.Notice.Length > 0,
        Node node => node.Description.Abilities != AgentAbilities.None,
        Service service => service.PreviousRegistryAuth.Length > 0,
        _ => false,
    };

    /// <summary>It says something that only versions with networks understand.</summary>
    private static bool NeedsNetworks(IStoreObject? value) => value switch
    {
        ServiceTask task => !task.Addresses.IsEmpty,
        Node node => node.Number != 0 || node.Description.Networking is not null,
        Service service => !service.VirtualAddresses.IsEmpty || !service.IngressPorts.IsEmpty
            || !service.Spec.Template.Networks.IsEmpty,
        ServiceRevision revision => !revision.Spec.Template.Networks.IsEmpty,
        Cluster cluster => cluster.LastNetwork != 0 || !cluster.Spec.AddressPools.IsEmpty
            || cluster.Spec.SubnetSize != Defaults.SubnetSize || cluster.Spec.DataPort != Defaults.DataPort,
        _ => false,
    };
}
