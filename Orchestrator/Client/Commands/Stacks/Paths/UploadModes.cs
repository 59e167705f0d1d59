using Orchestrator.Client.Commands.Secrets;
using Orchestrator.Client.Stacks;
using Orchestrator.Core.Names;
using Orchestrator.Core.Primitives.Archives;

namespace Orchestrator.Client.Commands.Stacks.Paths;

/// <summary>A stack's local files are uploaded as a secret. This class reuses the stored secret if the files differ
/// only because they were checked out with another umask. The umask is inferred from the Compose file's mode: Git
/// stores only the executable bit, and takes the other bits from the umask.</summary>
internal static class UploadModes
{
    public const UnixFileMode ReadAndWrite = (UnixFileMode)0b110_110_110;

    private const UnixFileMode DefaultUmask = UnixFileMode.GroupWrite | UnixFileMode.OtherWrite;
    private const UnixFileMode GroupAndOtherRead = UnixFileMode.GroupRead | UnixFileMode.OtherRead;

    /// <param name="trees">the local files of each upload, by the name of its secret</param>
    public static async Task<StackPlan> ReuseAsync(
        Invocation cli, StackPlan plan, IReadOnlyDictionary<string, LocalTree> trees, CancellationToken ct)
    {
        if (trees.Count == 0)
            return plan;
        var stored = await cli.Api.ListFilesAsync(SecretOrConfigClient.Secret, null, ct);
        var secrets = plan.Secrets.ToBuilder();
        foreach (var (index, file) in plan.Secrets.Index().Where(item => trees.ContainsKey(item.Item.Name)))
            secrets[index] = await ReuseOneAsync(
                cli, file, trees[file.Name], stored.FirstOrDefault(item => item.Spec.Name == file.Name), ct);
        return plan with { Secrets = secrets.ToImmutable() };
    }

    /// <returns>the file to deploy; its Request is null if the stored secret is reused</returns>
    private static async Task<PlannedFile> ReuseOneAsync(
        Invocation cli, PlannedFile file, LocalTree tree, TaskFileDto? stored, CancellationToken ct)
    {
        var (request, localUmask) = (file.Request!, UmaskOf(cli.Context, file.Location.Source.Path));
        var storedUmask = stored is null ? localUmask : UmaskOf(stored);
        if (storedUmask != localUmask)
        {
            if (await StackState.HasSameDataAsync(cli, stored!, request, ct)) // the umask affects none of these files
                return file with { Request = null };
            // Otherwise compare the files as they would be in a checkout with the stored umask.
            if (await StackState.HasSameDataAsync(
                cli, stored!, request with { Data = tree.PackWithUmask(localUmask, storedUmask) }, ct))
            {
                if (((localUmask ^ storedUmask) & GroupAndOtherRead) != 0)
                    cli.Error.WriteLine($"Warning: {request.Labels![UploadNames.PathLabel]} keeps the modes of a "
                        + $"checkout with umask {Format(storedUmask)} until its content changes");
                return file with { Request = null };
            }
        }
        if (localUmask == DefaultUmask)
            return file;
        var labels = request.Labels!.ToImmutableSortedDictionary(StringComparer.Ordinal)
            .Add(UploadNames.UmaskLabel, Format(localUmask));
        return file with { Request = request with { Labels = labels } };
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
