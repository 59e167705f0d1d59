using System.Security.Cryptography;
using System.Text;
using Orchestrator.Client.Stacks;
using Orchestrator.Core.Options;

namespace Orchestrator.Client.ProjectPaths;

/// <summary>Describes the project paths that one-shots mount from their node, so that the managers can tell whether a
/// migration has new files. Uploaded paths need no digest, because they are stored as secrets.</summary>
/// <remarks>What a long-running service writes is not an input, and cannot be told from a user's edit. A folder that it
/// mounts writable is therefore left out. If that is the whole path, Git's index stands in for the files.</remarks>
internal sealed class ProjectFileDigests(CliContext host, StackPlan plan, List<MountDto> mountsOfOthers)
{
    /// <param name="isOnNode">the command runs on a node, and so can read the mounted files</param>
    public static async Task<IReadOnlyList<ProjectFilesDto>> OfOneShotsAsync(
        CliContext host, bool isOnNode, StackPlan plan, IEnumerable<ServiceDto> deployed, CancellationToken ct)
    {
        var oneShots = plan.Services.SelectMany(service => WritePrerequisites.AwaitedJobs(service.Spec.Labels))
            .Concat(deployed.Where(service => service.OneShot is not null).Select(service => service.Spec.Name))
            .ToHashSet();
        var mounts =
            plan.Services.SelectMany(service => service.Spec.Mounts(), (service, mount) => (service.Spec, mount))
            .Where(use => plan.ProjectPaths.ContainsKey(use.mount.Source ?? ""))
            .ToLookup(use => IsOneShot(use.Spec), use => use.mount);
        var digests = new ProjectFileDigests(host, plan, [.. mounts[false]]);
        List<ProjectFilesDto> paths = [];
        foreach (var source in mounts[true].Select(mount => mount.Source!).Distinct())
        {
            var files = new ProjectFilesDto { Source = source, Name = plan.ProjectPaths[source] };
            paths.Add(isOnNode
                ? await digests.WithDigestAsync(files, ct)
                : files with { Problem = "this command does not run on its node" });
        }
        return paths;

        bool IsOneShot(ServiceSpecDto spec) =>
            oneShots.Contains(spec.Name) || ServiceOptions.DeclareOneShot(spec.Labels);
    }

    private async Task<ProjectFilesDto> WithDigestAsync(ProjectFilesDto files, CancellationToken ct)
    {
        var path = StackPaths.Normalize(files.Source!);
        var written = mountsOfOthers.Where(mount => !mount.ReadOnly)
            .Select(mount => StackPaths.Normalize(mount.Source!)).ToHashSet(StringComparer.Ordinal);
        // A writable mount of the whole project is usually source code, and says nothing about one of its folders.
        var isWritten = written.Contains(path) || written.Except([StackPaths.Normalize(plan.Folder)])
            .Any(parent => path.StartsWith($"{parent}/", StringComparison.Ordinal));
        var problem = "another service can write there, and Git tracks none of its files";
        try
        {
            if (!isWritten)
            {
                var (digest, changedAt) = TreeDigest.Of(host, path, excluded: written);
                return files with { Digest = $"sha256:{digest}", ChangedAt = changedAt };
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            problem = e.Message.TrimEnd('.');
        }
        return await IndexDigestAsync(path, ct) is { } index
            ? files with { Digest = $"git:{index}" }
            : files with { Problem = problem };
    }

    /// <returns>null unless Git tracks files at the path</returns>
    private async Task<string?> IndexDigestAsync(string path, CancellationToken ct)
    {
        var entries = await host.RunGit(
            plan.Folder, ["--literal-pathspecs", "ls-files", "--stage", "--", path], ct);
        return string.IsNullOrEmpty(entries)
            ? null
            : Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(entries)));
    }
}
