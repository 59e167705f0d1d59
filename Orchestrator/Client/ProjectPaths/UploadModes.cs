using Orchestrator.Client.Stacks;
using Orchestrator.Core.Names;
using Orchestrator.Core.Primitives.Archives;

namespace Orchestrator.Client.ProjectPaths;

/// <summary>A stack's local files are uploaded as a secret. This class reuses the stored secret if the files differ
/// only because they were checked out with another umask. The umask is inferred from the Compose file's mode: Git
/// stores only the executable bit, and takes the other bits from the umask.</summary>
internal static class UploadModes
{
    public const UnixFileMode ReadAndWrite = (UnixFileMode)0b110_110_110;

    private const UnixFileMode DefaultUmask = UnixFileMode.GroupWrite | UnixFileMode.OtherWrite;
    private const UnixFileMode GroupAndOtherRead = UnixFileMode.GroupRead | UnixFileMode.OtherRead;

    /// <param name="tree">the local files of the upload</param>
    public static PlannedFile Reuse(CliContext host, PlannedFile file, LocalTree tree, IEnumerable<TaskFileDto> secrets)
    {
        if (file.Request is not { } request)
            return file;
        var stored = secrets.FirstOrDefault(item => item.Spec.Name == file.Name);
        var localUmask = UmaskOf(host, file.Location.Source.Path);
        var storedUmask = stored is null ? localUmask : UmaskOf(stored);
        var labels = request.Labels!.ToImmutableSortedDictionary(StringComparer.Ordinal);
        return file with
        {
            Request = localUmask == DefaultUmask
                ? request
                : request with { Labels = labels.Add(UploadNames.UmaskLabel, Format(localUmask)) },
            // The files as they would be in a checkout with the stored umask.
            Equivalent = storedUmask == localUmask ? null : new()
            {
                Data = tree.PackWithUmask(localUmask, storedUmask),
                Warning = ((localUmask ^ storedUmask) & GroupAndOtherRead) == 0 ? null
                    : $"{labels[UploadNames.PathLabel]} keeps the modes of a checkout with umask {Format(storedUmask)} "
                    + "until its content changes",
            },
        };
    }

    private static UnixFileMode UmaskOf(CliContext host, string composeFile)
    {
        if (host.Stat(composeFile, true) is not { Kind: PathKind.File } stat)
            return DefaultUmask;
        var clearedBits = ~(int)stat.Mode & 0b000_110_110; // read and write, for the group and others
        // A umask that clears a read bit is assumed to clear the matching execute bit too: mode 640 gives 027.
        return (UnixFileMode)(clearedBits | ((clearedBits & (int)GroupAndOtherRead) >> 2));
    }

    private static UnixFileMode UmaskOf(TaskFileDto secret) =>
        secret.Spec.Labels?.GetValueOrDefault(UploadNames.UmaskLabel)
            is ['0', >= '0' and <= '7', >= '0' and <= '7'] text
            ? (UnixFileMode)Convert.ToInt32(text, 8)
            : DefaultUmask;

    private static string Format(UnixFileMode umask) => Convert.ToString((int)umask, 8).PadLeft(3, '0');
}
