using Orchestrator.Control.Upgrades;
using Orchestrator.Control.Volumes;
using Orchestrator.Manager.Admission;
using Orchestrator.Manager.Api.Upgrades;

namespace Orchestrator.Manager.Api.Services;

/// <summary>Resolves the defaults of each new revision, and stores them with it. Pure.</summary>
internal static class DefaultsAdmission
{
    /// <param name="facts">about the host paths that the request has examined</param>
    public static ImmutableArray<Change> Admit(
        StateSnapshot state, ImmutableArray<Change> changes, IReadOnlyDictionary<string, PathFacts>? facts)
    {
        List<Change> pins = [];
        return ImmutableArray.CreateRange(changes, change =>
        {
            if (change is not { BaseVersion: 0, Value: ServiceRevision revision }) // version 0: newly created
                return change;
            var defaults = Resolve(state, revision.Spec, facts);
            if (!state.AllowsNewFields())
            {
                pins.AddRange(EarlyPins.For(state, revision, defaults.Data!));
                defaults = defaults with { Data = null };
            }
            return change with { Value = revision with { StoredDefaults = defaults } };
        }).AddRange(pins);
    }

    /// <param name="state">before the spec is stored</param>
    public static ResolvedDefaults Resolve(
        StateSnapshot state, ServiceSpec spec, IReadOnlyDictionary<string, PathFacts>? facts = null)
    {
        var (view, defaults) = (state.AllNamespaces.In(spec.Namespace), ImageDefaults.Of(spec));
        if (WritableMounts.Exist(spec.Template))
        {
            var old = view.ServiceNamed(spec.Name);
            var oldGroup = old is null ? null : state.DefaultsOf(old).Group;
            defaults = CopiedClaims.AddTo(defaults, state, old?.Id, spec) with
            {
                // A group that is already deployed keeps its members through their updates.
                Group = oldGroup?.Name == defaults.Group?.Name ? oldGroup : defaults.Group,
            };
        }
        facts ??= ImmutableDictionary<string, PathFacts>.Empty;
        return defaults with { Data = new MountTable(view, spec, defaults.Claims, facts).Resolve() };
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
