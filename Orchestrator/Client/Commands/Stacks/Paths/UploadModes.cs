using Orchestrator.Client.Commands.Secrets;
using Orchestrator.Client.Stacks;
using Orchestrator.Core.Names;
using Orchestrator.Core.Primitives.Archives;

namespace Orchestrator.Client.Commands.Stacks.Paths;

/// <summary>Local files of a stack are uploaded as a secret. This avoids a new upload if they differ only by the umask
/// of their Git checkout. Git stores only the executable bit, so the Compose file's mode reveals that umask.</summary>
internal static class UploadModes
{
    public const UnixFileMode ReadAndWrite = (UnixFileMode)0b110_110_110;

    /// <summary>On the secret, in octal; absent for <see cref="DefaultUmask"/> and before version 0.5.</summary>
    private const string Label = "swarmnet.umask";

    private const UnixFileMode DefaultUmask = UnixFileMode.GroupWrite | UnixFileMode.OtherWrite;
    private const UnixFileMode GroupAndOtherRead = UnixFileMode.GroupRead | UnixFileMode.OtherRead;

    /// <param name="trees">see <see cref="PathUploads.Trees"/></param>
    public static async Task<StackPlan> ReuseAsync(
        Invocation run, StackPlan plan, IReadOnlyDictionary<string, LocalTree> trees, CancellationToken ct)
    {
        if (trees.Count == 0)
            return plan;
        var stored = await run.Api.ListFilesAsync(TaskFileClient.Secret, null, ct);
        var secrets = plan.Secrets.ToBuilder();
        foreach (var (index, file) in plan.Secrets.Index().Where(item => trees.ContainsKey(item.Item.Name)))
            secrets[index] = await ReuseAsync(
                run, file, trees[file.Name], stored.FirstOrDefault(item => item.Spec.Name == file.Name), ct);
        return plan with { Secrets = secrets.ToImmutable() };
    }

    /// <returns>the file without a request if the stored secret is kept</returns>
    private static async Task<PlannedFile> ReuseAsync(
        Invocation run, PlannedFile file, LocalTree tree, TaskFileDto? stored, CancellationToken ct)
    {
        var (request, localUmask) = (file.Request!, UmaskOf(run.Context, file.Location.Source.Path));
        var storedUmask = stored is null ? localUmask : UmaskOf(stored);
        if (storedUmask != localUmask)
        {
            if (await StackState.HasSameDataAsync(run, stored!, request, ct))
                return file with { Request = null };
            if (await StackState.HasSameDataAsync(
                run, stored!, request with { Data = tree.PackWithUmask(localUmask, storedUmask) }, ct))
            {
                if (((localUmask ^ storedUmask) & GroupAndOtherRead) != 0)
                    run.Error.WriteLine($"Warning: {request.Labels![UploadNames.PathLabel]} keeps the modes of a "
                        + $"checkout with umask {Format(storedUmask)} until its content changes");
                return file with { Request = null };
            }
        }
        if (localUmask == DefaultUmask)
            return file;
        var labels = request.Labels!.ToImmutableSortedDictionary(StringComparer.Ordinal).Add(Label, Format(localUmask));
        return file with { Request = request with { Labels = labels } };
    }

    private static UnixFileMode UmaskOf(CliContext host, string composeFile)
    {
        if (host.Stat(composeFile, true) is not { Kind: PathKind.File } stat)
            return DefaultUmask;
        var masked = ~(int)stat.Mode & 0b000_110_110;
        // A umask that withholds reading also withholds execution.
        return (UnixFileMode)(masked | ((masked & (int)GroupAndOtherRead) >> 2));
    }

    private static UnixFileMode UmaskOf(TaskFileDto secret) =>
        secret.Spec.Labels?.GetValueOrDefault(Label) is ['0', >= '0' and <= '7', >= '0' and <= '7'] text
            ? (UnixFileMode)Convert.ToInt32(text, 8)
            : DefaultUmask;

    private static string Format(UnixFileMode umask) => Convert.ToString((int)umask, 8).PadLeft(3, '0');
}
