using Orchestrator.Control.Store;
using Orchestrator.Tests.Unit.Simulation.Raft;
using static Orchestrator.Tests.Unit.Simulation.Cluster.Deployments.StackVersion;

namespace Orchestrator.Tests.Unit.Simulation.Cluster.Deployments;

/// <summary>
/// The manual's rule for one-shots (docs/deploy/jobs.md and docs/reference/stacks.md). It decides from the committed
/// commands, the specs and the observed tasks. It must use neither the product's rule nor its records of runs.
/// </summary>
internal sealed class MigrationModel(SimulatedCluster cluster, StackVersion stack, ICollection<string> effects)
{
    public const string OpenAnswer = "answer: open";
    public const string DefiniteAnswer = "answer: definite";

    private const string Rule = "a one-shot that is due completes first";

    private readonly MigrationRuns _runs = new(cluster, effects);

    /// <summary>By stack revision. A later command may make an open permit due, but not for this revision.</summary>
    private readonly Dictionary<ulong, (RunPermit Permit, bool IsDue)> _awaitedByDeployment = [];

    /// <summary>The versions of sites that must not start before the due run has completed.</summary>
    private readonly List<(ServiceId Service, ulong Revision, Inputs Version)> _awaiting = [];

    /// <summary>By the site's name: whether a user's rollback has given it its image.</summary>
    private readonly Dictionary<string, Answer> _rolledBack = [];

    private readonly HashSet<string> _olderImages = [];

    private RunPermit? _due;
    private Inputs? _inputs;
    private int _files;

    /// <summary>The spec is that of an older version, or the last run was abandoned.</summary>
    private Answer _isHeld;

    private bool _isAbandonedBySite;

    /// <summary>The images of the sites when the last run was requested.</summary>
    private HashSet<string> _siteImages = [];

    /// <summary>The last release has changed the site from this version, and its run belongs to the new one.</summary>
    private Inputs? _siteBeforeRun;

    public CommandLog Commands { get; } = new();

    public bool IsRunning => _runs.Last is { EndedAt: null };

    private bool MayBeAbandoned => _isHeld != Answer.No;

    /// <summary>Whether a revision may succeed without a completed task of this image.</summary>
    public bool NeedsNoTask(string image) =>
        MayBeAbandoned
        || _runs.All.Any(run => run.HasCompleted && run.Permit.Inputs.Image == Inputs.ContentOf(image));

    public void Committed(StateSnapshot before, StateSnapshot after)
    {
        if (Commands.Between(before, after) is { } entry)
            Apply(entry, before, after);
        else
            NoteAutomaticRollbacks(before, after);
        _runs.Observe(before, after);
        foreach (var task in new ViewChanges(before, after).Tasks.Written)
            CheckDependent(after, task);
        foreach (var revision in new ViewChanges(before, after).Revisions.Written)
            if (OutcomeChecker.BecomesReady(before.All(StoredKinds.StackRevisions).GetValueOrDefault(revision.Key), revision))
                NoteSuccess(revision);
    }

    /// <summary>A deployment that the manager has accepted without a write.</summary>
    public void AcceptedUnchanged(Command.Deploy command, StateSnapshot state)
    {
        Apply(new(command, state.Index), state, state);
        if (NewestRevision(state) is { Deployment.State: DeploymentState.Pruning or DeploymentState.Succeeded } newest)
            NoteSuccess(newest);
    }

    private static StackRevision NewestRevision(StateSnapshot state) => state.All(StoredKinds.StackRevisions).Values.Last();

    private static Answer If(bool condition) => condition ? Answer.Yes : Answer.No;

    private static Inputs? VersionOf(Service? service) => service is null ? null : Inputs.Of(service.Spec);

    private static IEnumerable<Service> SitesIn(StateSnapshot state) =>
        state.Services.Values.Where(service => Sites.Contains(service.Spec.Name));

    private void Apply(CommandLog.Entry entry, StateSnapshot before, StateSnapshot after)
    {
        (before, after) = (before.In(""), after.In(""));
        var change = new Transition(before, after, IsRace: entry.DecidedAt < _runs.ChangedAt);
        var secret = after.SecretNamed(Password)!.Id;
        switch (entry.Command)
        {
            case Command.Deploy deploy when !deploy.Covers(Migration):
                break;
            // It changes neither the migration nor a site, and has not seen the last request of a run, so it counts as the earlier command.
            case Command.Deploy or Command.RollBack or Command.Rotate when entry.DecidedAt < _runs.Permit?.Index
                && !new ViewChanges(before, after).Services.Written.Any(one => one.Spec.Name == Migration
                    || (entry.Command is Command.Deploy stale ? one.Spec.Name == stale.Site : Sites.Contains(one.Spec.Name))):
                break;
            case Command.Deploy deploy: // ScopeChecker has compared the stored version with the command
                Deploy(change, deploy, VersionOf(after.ServiceNamed(Migration))! with { Secret = secret });
                break;
            case Command.RollBack rollback:
                var restored = rollback.Target.Services.Single(service => service.Spec.Name == Migration).Spec;
                RollBack(change, Inputs.Of(restored) with { Secret = secret }, rollback.Target);
                break;
            case Command.Rotate when _inputs is not null:
                _inputs = _inputs with { Secret = secret };
                Decide(change, "rotation", _isHeld == Answer.Yes ? (Answer.No, "abandoned") : (MayBeAbandoned ? Answer.Open : Answer.Yes, "secret"));
                break;
            case Command.Webhook webhook:
                CallWebhook(change, webhook.Site);
                break;
            case Command.UpdateDirectly when _isAbandonedBySite && _isHeld == Answer.Yes:
                _isHeld = Answer.Open; // the site may no longer be rolled back
                break;
            case Command.Restore restore:
                _runs.Rewind(restore.BackupTime, after.Index);
                effects.Add($"restored to {(_runs.Last?.IsUndone == Answer.No ? "after" : "before")} the last run");
                break;
            case Command.Reset:
                _runs.Rewind(backupTime: null, after.Index);
                cluster.Rules.OwnData.Reset(Database);
                effects.Add("reset");
                break;
        }
        foreach (var site in SitesIn(after).Where(site => site.Revision != before.Service(site.Id)?.Revision))
            if (entry.Command is Command.RollBack && before.Service(site.Id) is null)
                _rolledBack[site.Spec.Name] = Answer.Open; // it was created again, not updated
            else if (entry.Command is Command.RollBack { Target: var target } && MayLackRun(target) && _runs.Permit is not null)
                _rolledBack[site.Spec.Name] = Answer.Open; // if the migration runs, it is updated as in a deployment
            else if (change.HasNewImage(site.Spec.Name))
                _rolledBack[site.Spec.Name] = If(entry.Command is Command.RollBack);
            else if (entry.Command is Command.RollBack || _rolledBack.GetValueOrDefault(site.Spec.Name) == Answer.Yes)
                _rolledBack[site.Spec.Name] = Answer.Open; // the change may or may not have been an update
    }

    private void Deploy(Transition change, Command.Deploy command, Inputs inputs)
    {
        var waiting = _runs.Permit is { Run: null } unused && unused.Inputs.Image == inputs.Image ? unused : null;
        var isOlder = command.KeepsImages && _runs.Last is { } last && last.Permit.Inputs.Image != inputs.Image;
        (_inputs, _files) = (inputs, command.Files);
        // Whether the image is the older one may depend on a run that has not started yet.
        var isNew = waiting is { IsDue: true } && !_olderImages.Contains(inputs.Image)
            && _runs.All.All(run => run.Permit.Inputs.Image != inputs.Image);
        if (command.KeepsImages && !isNew && (isOlder
            ? waiting is not null || _runs.Starting.Any(permit => permit.Inputs.Image == inputs.Image)
            : _runs.Starting.Any(permit => permit.Inputs.Image != inputs.Image)))
        {
            _isHeld = Answer.Open;
            Decide(change, "deployment", (Answer.Open, "perhaps an older image"));
        }
        else if (isOlder && waiting is null)
        {
            var isUndone = _runs.IsUndoneSinceRunOf(inputs.Image);
            if (isUndone == Answer.Yes && _runs.Starting.Any()) // a newer run may have reached the data since
                isUndone = Answer.Open;
            _isHeld = Answer.Yes;
            _olderImages.Add(inputs.Image);
            Decide(change, "deployment", (isUndone, isUndone == Answer.No ? "older image" : "older image undone"));
        }
        else
        {
            _isHeld = _isHeld == Answer.No ? Answer.No : Answer.Open;
            var kind = command.Source is null ? "deployment" : "promotion";
            // A promotion and a build can give one content two names, which the manual does not call one image.
            var isRenamed = _runs.Last?.ImageName != change.After.ServiceNamed(Migration)!.Spec.Template.Container.Image;
            Decide(change, kind,
            [
                .. Triggers(), (ForNewImage(change, command.Site), "new image of the site"),
                (isRenamed ? Answer.Open : Answer.No, "name of the image"),
            ]);
        }
        var number = NewestRevision(change.After).Number;
        _awaitedByDeployment.Remove(number);
        if (_runs.Permit is { } permit && !_runs.HasCompleted(permit))
            _awaitedByDeployment.Add(number, (permit, permit.IsDue));
    }

    private void CallWebhook(Transition change, string site)
    {
        var (old, image) = (VersionOf(change.Before.ServiceNamed(site))!.Image, VersionOf(change.After.ServiceNamed(site))!.Image);
        var follows = _inputs!.Image == old;
        if (follows) // the webhook names the version, also if that needs no new run
            (_inputs, _isHeld) = (_inputs with { Image = image }, _isHeld == Answer.No ? Answer.No : Answer.Open);
        if (!follows && _isHeld == Answer.Yes)
            Decide(change, "webhook", (Answer.No, "abandoned"));
        else if (!follows && MayBeAbandoned)
        {
            _isHeld = Answer.Open; // an abandoned run stays so, although the site no longer has its rolled-back image
            Decide(change, "webhook", (Answer.Open, "perhaps abandoned"));
        }
        else
            Decide(change, "webhook", [.. Triggers()]);
    }

    /// <param name="target">if none has succeeded, a rollback returns to a superseded revision by default</param>
    private void RollBack(Transition change, Inputs restored, StackRevision target)
    {
        var keepsInputs = restored == _inputs;
        var isUnchanged = keepsInputs && SitesIn(change.After)
            .All(site => !change.HasNewImage(site.Spec.Name) || _siteImages.Contains(VersionOf(site)!.Image));
        (_inputs, _isAbandonedBySite) = (restored, false);
        var isLast = _runs.Last is { HasCompleted: true } last && last.Permit.Inputs.IsSameVersion(restored);
        var isUnfinished = _runs.Permit is { Run: null or { EndedAt: null } } || _runs.Starting.Any();
        var mayBeLast = _runs.Starting.Append(_runs.Last?.Permit).Any(permit => permit?.Inputs.IsSameVersion(restored) == true);
        var hasSameFiles = _runs.All.All(run => run.Permit.Files == _files); // the target's files are not in its specs
        _isHeld = !mayBeLast ? Answer.Yes
            : isLast && isUnchanged && hasSameFiles && !isUnfinished && _isHeld == Answer.No ? Answer.No : Answer.Open;
        // The target's own run may still be waiting, and then continues. The manager may not have seen it complete.
        var mayRun = MayLackRun(target) && ((keepsInputs && isUnfinished) || (change.IsRace && isLast)
            || !_runs.Recorded.Any(HasCompletedVersion));
        // "A rollback runs a version that has never completed, if the target revision has failed or was still waiting
        // for it."
        var wasWaiting = target is { HasSucceeded: false, RollbackTo: null, IsExternal: false, Deployment.Services: var covered }
            && covered.Contains(Migration) && SitesIn(change.After).Any(site => covered.Contains(site.Spec.Name))
            && _runs.Recorded.Any(run => run.Permit.Inputs.IsSameVersion(restored));
        var isDue = (target.HasFailed || wasWaiting) && !_runs.All.Any(HasCompletedVersion) && !isUnfinished && !change.IsRace;
        _runs.Permit = mayRun ? new(change.After.Index, restored, _files, "rollback to an unsuccessful revision") : null;
        if (mayRun)
            _isHeld = Answer.Open;
        _awaiting.Clear();
        _awaitedByDeployment.Remove(NewestRevision(change.After).Number);
        if (isDue)
        {
            Require(change);
            _awaitedByDeployment.Add(NewestRevision(change.After).Number, (_runs.Permit!, true));
            effects.Add("rollback --to runs: unsuccessful revision");
        }
        effects.Add(mayRun && !isDue ? OpenAnswer : DefiniteAnswer);
        if (!mayRun && !isLast)
            effects.Add("rollback skips");
        cluster.Trace(() => $"model: rollback to {restored}, held: {_isHeld}");

        bool HasCompletedVersion(MigrationRun run) => run.HasCompleted && run.Permit.Inputs.IsSameVersion(restored);
    }

    /// <summary>A revision's success says nothing about a site that it has not covered.</summary>
    private static bool MayLackRun(StackRevision target) => !target.HasSucceeded
        || target.Services.Any(one => Sites.Contains(one.Spec.Name) && target.Deployment?.Services.Contains(one.Spec.Name) == false);

    private void NoteAutomaticRollbacks(StateSnapshot before, StateSnapshot after)
    {
        foreach (var (old, site) in new ViewChanges(before, after).Services.Updated)
        {
            if (!Sites.Contains(site.Spec.Name) || VersionOf(old) == VersionOf(site))
                continue;
            _rolledBack.Remove(site.Spec.Name);
            var abandons = _runs.Last is { HasCompleted: true } last && last.Permit == _runs.Permit && SitesIn(after).Count() == 1
                && _siteBeforeRun == VersionOf(site) && _siteBeforeRun!.Image != VersionOf(old)!.Image
                && _siteBeforeRun.Image != last.Permit.Inputs.Image; // a shared run may be that of the restored version
            if (_isHeld != Answer.Yes)
                (_isHeld, _isAbandonedBySite) = (abandons ? Answer.Yes : Answer.Open, true);
        }
    }

    /// <summary>The reasons of the reference's rule.</summary>
    private IEnumerable<(Answer, string)> Triggers()
    {
        if (_runs.Last is not { } last)
            return [(Answer.Yes, "first run")];
        var ran = last.Permit;
        return
        [
            (If(ran.Inputs.Image != _inputs!.Image), "image"), (If(ran.Inputs.Settings != _inputs.Settings), "settings"),
            (If(ran.Inputs.Secret != _inputs.Secret), "secret"), (If(ran.Files != _files), "files"),
            (If(last is { EndedAt: not null, HasCompleted: false }), "failed"), (last.IsUndone, "undone"),
            (last.EndedAt is null && ran != _runs.Permit ? Answer.Open : Answer.No, "abandoned before its end"),
            (Unless(last, If(stack.RunsInEveryRelease)), "every release"),
        ];
    }

    /// <summary>The reference's cases for a service that awaits the one-shot and gets a new image.</summary>
    private Answer ForNewImage(Transition change, string site)
    {
        if (_runs.Last is not { } last || !change.HasNewImage(site) || change.Before.ServiceNamed(site) is null)
            return Answer.No;
        var isShared = _inputs!.Image == VersionOf(change.After.ServiceNamed(site))!.Image;
        return Unless(last, isShared || stack.MountsFiles ? Answer.Yes : _rolledBack.GetValueOrDefault(site));
    }

    /// <summary>A release may share a run that has not ended, instead of repeating it.</summary>
    private static Answer Unless(MigrationRun last, Answer repeats) =>
        last.EndedAt is null && repeats == Answer.Yes ? Answer.Open : repeats;

    private void Decide(Transition change, string kind, params (Answer Answer, string Reason)[] triggers)
    {
        var (answer, reason) = triggers.MaxBy(trigger => trigger.Answer);
        var (earlier, inputs) = (_runs.Permit, _inputs!);
        var isSkipped = answer == Answer.No && triggers.Length == 1; // held, whatever its inputs are
        var isUnfinished = earlier is { Run: null or { EndedAt: null } };
        var isShared = !isSkipped && isUnfinished && earlier!.Inputs == inputs && earlier.Files == _files;
        var couldBeLast = _runs.Starting.Append(earlier is { Run: null } ? earlier : null).OfType<RunPermit>()
            .Where(permit => !isShared || permit != earlier).ToList();
        // The answer may depend on whether an earlier run is still going to start.
        if (change.IsRace || couldBeLast.Exists(permit => answer == Answer.No ? !isSkipped : permit.Inputs == inputs && permit.Files == _files))
            answer = Answer.Open;
        if (isShared && (earlier!.Run is null || answer == Answer.No))
            (answer, reason) = (earlier.IsDue || answer == Answer.Yes ? Answer.Yes : Answer.Open, "shared");
        else
            _runs.Permit = answer == Answer.No ? null : new(change.After.Index, inputs, _files, reason);
        var mayRepeat = stack.RunsInEveryRelease || Sites.Any(change.HasNewImage);
        if (isShared && mayRepeat && (change.IsRace || _runs.Starting.Contains(earlier)))
            earlier!.Repetition = new(change.After.Index, inputs, _files, "repetition");
        if (answer != Answer.No)
            _siteImages = [.. SitesIn(change.After).Select(site => VersionOf(site)!.Image)];
        effects.Add(answer == Answer.Open ? OpenAnswer : DefiniteAnswer);
        if (answer != Answer.Open)
            effects.Add(answer == Answer.Yes ? $"{kind} runs: {reason}" : $"{kind} skips: {(isSkipped ? reason : "unchanged")}");
        cluster.Trace(() => $"model: {kind} of {inputs}, files {_files}: {answer} ({reason}), held: {_isHeld}");
        if (answer != Answer.Yes || _due is null || _runs.HasCompleted(_due))
            _awaiting.Clear();
        if (answer == Answer.Yes)
            Require(change);
        else if (answer == Answer.Open && _isHeld == Answer.Yes)
            _isHeld = Answer.Open;
    }

    private void Require(Transition change)
    {
        _due = _runs.Permit!;
        (_due.IsDue, _isHeld, _isAbandonedBySite, _siteBeforeRun) = (true, Answer.No, false, null);
        foreach (var site in SitesIn(change.After))
        {
            var (old, version) = (VersionOf(change.Before.Service(site.Id)), VersionOf(site)!);
            if (old == version)
                continue;
            _siteBeforeRun = old;
            // A version that still has tasks is not new.
            if (!change.Before.TasksOf(site.Id).Values.Any(task =>
                task is { MayStart: true, Desired: <= TaskState.Complete } && Inputs.Of(change.Before.SpecOf(task)) == version))
                _awaiting.Add((site.Id, site.Revision, version));
        }
    }

    private void CheckDependent(StateSnapshot state, ServiceTask task)
    {
        if (task.Status.State != TaskState.Running || _due is not { } permit || !_awaiting.Exists(site =>
            site.Service == task.ServiceId && task.Revision >= site.Revision && Inputs.Of(state.SpecOf(task)) == site.Version))
            return;
        effects.Add("dependent started after its migration");
        SafetyViolation.Unless(_runs.HasCompleted(permit), Rule, () => $"the site's task {task.Id} starts before {permit}");
    }

    private void NoteSuccess(StackRevision revision)
    {
        if (!_awaitedByDeployment.Remove(revision.Number, out var awaited))
            return;
        var permit = awaited.Permit;
        if (awaited.IsDue)
            SafetyViolation.Unless(_runs.HasCompleted(permit), Rule, () => $"revision {revision.Number} succeeds without {permit}");
        else if (permit is { Run: null, IsDue: false } && _runs.Permit == permit
            && !_awaitedByDeployment.Any(later => later.Key > revision.Number && later.Value.Permit == permit))
            _runs.Permit = null; // the managers have decided to skip it
    }

    /// <param name="IsRace">the manager may not have known the state of the last run</param>
    private sealed record Transition(StateSnapshot Before, StateSnapshot After, bool IsRace)
    {
        public bool HasNewImage(string name) => VersionOf(Before.ServiceNamed(name))?.Image != VersionOf(After.ServiceNamed(name))?.Image;
    }
}
