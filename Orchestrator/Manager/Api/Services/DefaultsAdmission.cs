using Orchestrator.Control.Volumes;
using Orchestrator.Core.Guesses;

namespace Orchestrator.Manager.Api.Services;

/// <summary>Resolves the defaults of each new revision, and stores them with it. Pure.</summary>
internal static class DefaultsAdmission
{
    public static ImmutableArray<Change> Admit(StateSnapshot state, ImmutableArray<Change> changes) =>
        ImmutableArray.CreateRange(changes, change =>
            change is { BaseVersion: 0, Value: ServiceRevision revision } // version 0: newly created
                ? change with { Value = revision with { StoredDefaults = Resolve(state, revision.Spec) } }
                : change);

    /// <param name="state">before the spec is stored</param>
    public static ResolvedDefaults Resolve(StateSnapshot state, ServiceSpec spec)
    {
        var defaults = ImageDefaults.Of(spec);
        if (!WritableMounts.Exist(spec.Template))
            return defaults;
        var old = state.AllNamespaces.In(spec.Namespace).ServiceNamed(spec.Name);
        var oldGroup = old is null ? null : state.DefaultsOf(old).Group;
        return CopiedClaims.AddTo(defaults, state, old?.Id, spec) with
        {
            // A group that is already deployed keeps its members through their updates.
            Group = oldGroup?.Name == defaults.Group?.Name ? oldGroup : defaults.Group,
        };
    }

    /// <summary>The kept volumes that the spec will mount once it is stored.</summary>
    public static IEnumerable<Volume> KeptVolumesOf(StateSnapshot state, ServiceSpec spec) =>
        KeptVolumes.Of(state, spec, () => DataOf(state, spec));

    public static DataValues DataOf(StateSnapshot state, ServiceSpec spec) => RevisionDefaults.DataOf(
        new ServiceRevision { ServiceId = default, Number = 0, Spec = spec, StoredDefaults = Resolve(state, spec) });

    /// <summary>Adds the claim that the tasks of the stored service have reported.</summary>
    public static ResolvedDefaults Expected(StateSnapshot state, ServiceSpec spec) =>
        state.AllNamespaces.In(spec.Namespace).ServiceNamed(spec.Name) is { } old
            ? WriterClaims.Complete(state, old.Id, spec, Resolve(state, spec))
            : Resolve(state, spec);
}
