using Orchestrator.Control.Secrets;

namespace Orchestrator.Control.Stacks;

/// <summary>Compares what a one-shot would run with what one of its runs had. Pure.</summary>
/// <remarks>The inputs are the spec, image, secrets, configs and mounted project files. The version is all of them
/// except the secrets, because a new password does not make a migration another one.</remarks>
/// <param name="state">has the release's changes</param>
internal sealed class OneShotInputs(StateSnapshot state, Service oneShot, IReadOnlyList<ProjectFiles> projectFiles)
{
    private readonly ServiceSpec _spec = state.Revision(oneShot.Id, oneShot.TemplateRevision)!.Spec;

    /// <summary>The project paths that the one-shot mounts from its node.</summary>
    public List<ProjectFiles> Mounted => field ??=
        [.. projectFiles.Where(files => _spec.Template.AllMounts().Any(mount => mount.Source == files.Source))];

    /// <summary>The value for <see cref="OneShotRun.Files"/>. A path without a digest keeps its last one.</summary>
    public ImmutableSortedDictionary<string, string> DigestsAfter(ImmutableSortedDictionary<string, string> last) =>
        last.Where(pair => _spec.Template.AllMounts().Any(mount => mount.Source == pair.Key))
            .ToImmutableSortedDictionary(StringComparer.Ordinal)
            .SetItems(Mounted.Where(files => files.Digest.Length > 0)
                .Select(files => KeyValuePair.Create(files.Source, files.Digest)));

    /// <returns>the first input that differs from the run's; null if none does</returns>
    public string? ChangeSince(OneShotRun run) => VersionChangeSince(run)
        ?? FileChange(run, spec => spec.Template.AllSecrets(), file => $"secret {file.Name} has changed");

    /// <returns>the first part of the version that differs from the run's; null if none does</returns>
    public string? VersionChangeSince(OneShotRun run)
    {
        if (SpecOf(run) is not { } earlier)
            return "its settings have changed";
        if (earlier.Template.Container.Image != _spec.Template.Container.Image)
            return "its image has changed";
        if (!FileVersions.AreSameExceptRotations(earlier, _spec))
            return "its settings have changed";
        return FileChange(run, spec => spec.Template.AllConfigs(), file => $"config {file.Name} has changed")
            ?? FileChange(run, Uploads, file => $"the project files in {file.UploadTarget()} have changed")
            ?? Mounted.Where(files => HaveChanged(files, run))
                .Select(files => $"the project files in {files.Name} have changed").FirstOrDefault();

        static IEnumerable<FileReference> Uploads(ServiceSpec spec) =>
            spec.Template.AllSecrets().Where(secret => secret.IsUpload());
    }

    private ServiceSpec? SpecOf(OneShotRun run) => state.Revision(oneShot.Id, run.Revision)?.Spec;

    /// <summary>Requires specs that differ only in the versions of their secrets and configs.</summary>
    private string? FileChange(
        OneShotRun run, Func<ServiceSpec, IEnumerable<FileReference>> filesOf, Func<FileReference, string> describe) =>
        filesOf(SpecOf(run)!).Zip(filesOf(_spec)).Where(pair => !HaveSameContent(pair.First.Id, pair.Second.Id))
            .Select(pair => describe(pair.Second)).FirstOrDefault();

    /// <summary>A rollback restores earlier content as a new version. A plugin's value is unknown.</summary>
    private bool HaveSameContent(FileId first, FileId other) => first == other
        || (FileVersions.Find(state, first) is { Driver: null } one
            && FileVersions.Find(state, other) is { Driver: null } two
            && one.IsTemplate == two.IsTemplate && one.Data.Span.SequenceEqual(two.Data.Span));

    private bool HaveChanged(ProjectFiles files, OneShotRun run)
    {
        var recorded = run.Files.GetValueOrDefault(files.Source, "");
        if (files.Digest.Length == 0 || files.Digest == recorded)
            return false;
        if (recorded.Split(':')[0] != files.Digest.Split(':')[0]) // the run has no digest of this method
            return files.ChangedAt > (run.EndedAt ?? run.RequestedAt);
        // A change that is older than the end of a one-shot that can write there counts as that one-shot's output.
        return files.ChangedAt is not { } changedAt || !RunsOfWriters(files).Any(other => other.EndedAt >= changedAt);
    }

    private IEnumerable<OneShotRun> RunsOfWriters(ProjectFiles files) =>
        from service in state.Services.Values
        where service.Spec.Template.AllMounts().Any(mount => !mount.ReadOnly && Overlap(mount.Source, files.Source))
            && OneShotHistory.IsKept(state, service)
        from run in new OneShotHistory(state, service).Runs
        select run;

    private static bool Overlap(string source, string other) =>
        MountSources.Overlap(MountSources.Normalize(source), MountSources.Normalize(other));
}
