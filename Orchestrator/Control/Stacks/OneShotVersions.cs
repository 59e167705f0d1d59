namespace Orchestrator.Control.Stacks;

/// <summary>Tells <see cref="OneShotRule"/> whether a one-shot's version is older or abandoned. Pure.</summary>
/// <param name="before">the view of the namespace without the release's changes</param>
/// <param name="oneShot">with the release's changes</param>
/// <param name="history">null if the release creates the one-shot</param>
internal sealed class OneShotVersions(StateSnapshot before, Service oneShot, OneShotHistory? history)
{
    private readonly string _image = DeployedImages.DigestOf(oneShot.Spec);

    private bool WasHeld => before.Service(oneShot.Id) is { IsHeld: true };

    public static bool IsRolledBack(Service service) =>
        service.UpdateStatus?.State
            is UpdateState.RollbackStarted or UpdateState.RollbackPaused or UpdateState.RollbackCompleted;

    /// <summary>Whether the image is merely carried over from the last successful revision, as without a build, and
    /// another image has run since. The files name an older image with its digest, or with another tag.</summary>
    /// <param name="builtImages">of this deployment</param>
    public bool KeepsOlderImage(IEnumerable<string> builtImages)
    {
        if (StackObjects.StackOf(oneShot) is not { } stack || Includes(builtImages))
            return false;
        var revisions = new StackRevisions(before, stack);
        // A deployment returns to its own build after other commands, and after deployments of other services.
        var source = revisions.All.LastOrDefault(HasDeployedBuild) ?? revisions.LastSucceeded;
        // Without a successful revision, a deployment keeps the present image, which a rollback may have restored.
        if (WasHeld && RecordedIn(source) is null)
            source = revisions.Newest;
        if (RecordedIn(source) is not { } kept || DeployedImages.DigestOf(DeployedImages.Of(kept)) != _image)
            return false;
        if (LastSpecThatRan(revisions) is not { } newer || !HasOtherImage(newer))
            return false;
        // A deploy webhook changes the tag, but not the label. Files with the earlier tag then name that version.
        var written = WrittenImageOf(oneShot.Spec);
        var isNamed = NameOf(oneShot.Spec) == written && NameOf(newer) != written && !Includes(source!.BuiltImages);
        return !isNamed && written == WrittenImageOf(newer).Split('@')[0];
    }

    /// <summary>Whether the stack, or every service that awaits the one-shot, has returned from its last run.</summary>
    public bool IsAbandoned()
    {
        if (history?.Runs is not [.., var newest])
            return WasHeld;
        if (newest.IsAbandoned)
            return true;
        // The run that got the mark may have been cancelled before it started.
        if (before.Service(oneShot.Id) is { IsHeld: true } held)
            return new OneShotInputs(before, held, projectFiles: []).VersionChangeSince(newest) is not null;
        // The rollback of a single service, by a user or after a failure, leaves no mark on the one-shot.
        var dependents = OneShots.DependentsOf(before, oneShot).ToList();
        // A rollback that is older than the run is no response to it.
        return dependents.TrueForAll(IsRolledBack)
            && dependents.Exists(dependent => dependent.UpdateStatus!.StartedAt > newest.RequestedAt)
            && (newest.Outcome == JobOutcome.Failed
                || dependents.TrueForAll(one => HasLeftImageOf(newest, one) || Predates(newest, one)));
    }

    private bool HasDeployedBuild(StackRevision revision) => revision.HasSucceeded
        && RecordedIn(revision) is { Spec: var spec } recorded && Includes([DeployedImages.Of(recorded)])
        && (Includes(revision.BuiltImages) || DeployedImages.HasGeneratedName(spec, spec.Template.Container.Image));

    /// <summary>The records of a removed service are gone, but the stack's history has its later images.</summary>
    private ServiceSpec? LastSpecThatRan(StackRevisions revisions) => history?.Started is [.., var last]
        ? history.SpecOf(last)
        : revisions.All.Where(revision => revision.Meta.CreatedAt < oneShot.Meta.CreatedAt)
            .Select(revision => RecordedIn(revision)?.Spec).OfType<ServiceSpec>()
            .SkipWhile(HasOtherImage).LastOrDefault(HasOtherImage);

    private bool HasLeftImageOf(OneShotRun run, Service dependent) =>
        DeployedImages.DigestOf(dependent.Spec) != history!.ImageOf(run)
        && before.Revision(dependent.Id, dependent.UpdateStatus!.From ?? 0) is { } undone
        && DeployedImages.DigestOf(undone.Spec) == history.ImageOf(run);

    /// <summary>A dependent with its own image has returned from the one that it had when the run began.</summary>
    private bool Predates(OneShotRun run, Service dependent) =>
        before.RevisionsOf(dependent.Id).LastOrDefault(old => old.Meta.CreatedAt <= run.RequestedAt) is { } then
        && dependent.TemplateRevision < then.Number
        && DeployedImages.DigestOf(dependent.Spec) != DeployedImages.DigestOf(then.Spec);

    private RecordedService? RecordedIn(StackRevision? revision) =>
        revision?.Services.FirstOrDefault(service => service.Spec.Name == oneShot.Spec.Name);

    private bool Includes(IEnumerable<string> images) => images.Any(image => DeployedImages.DigestOf(image) == _image);

    private bool HasOtherImage(ServiceSpec spec) => DeployedImages.DigestOf(spec) != _image;

    private static string NameOf(ServiceSpec spec) => spec.Template.Container.Image.Split('@')[0];

    private static string WrittenImageOf(ServiceSpec spec) =>
        spec.Labels.GetValueOrDefault(StackLabels.Image) ?? NameOf(spec);
}
