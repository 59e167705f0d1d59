using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Commands.Recovery;

internal static class ClusterBackup
{
    private static readonly TimeSpan DownloadTimeout = TimeSpan.FromMinutes(10);

    public static CliCommand Build() => new(
        "backup", "Write the cluster's state to an encrypted file: services, nodes, tokens and the CA.", RunAsync)
    {
        Examples = ["swarmnet backup cluster.bak", "swarmnet backup --passphrase-file /root/phrase - | ssh h 'cat >b'"],
        OneArgument = "FILE|-",
        Flags =
        [
            Passphrase.Flag,
            Flag.Switch("--force", "Replace the file if it exists", "-f"),
            Flag.Switch("--stale", "Back up this manager's local state, even if there is no leader"),
        ],
    };

    private static async Task<int> RunAsync(Invocation run, CancellationToken ct)
    {
        var path = run.Arguments[0];
        if (path != "-")
        {
            using var file = run.Context.CreateFile(path, run.IsOn("--force"));
            await WriteAsync(run, file.Stream, ct);
            file.Publish();
            run.Error.WriteLine($"Backup written to {path}. Keep the passphrase: it is required to restore.");
            WarnIfStale(run);
            return ExitCode.Ok;
        }
        if (run.Context.OutIsTerminal)
            throw CliException.Usage(
                "cannot write a backup to a terminal", null, "Specify a file, or pipe the output to a program.");
        await using var output = run.Context.OpenOutput();
        await WriteAsync(run, output, ct);
        await output.FlushAsync(ct);
        WarnIfStale(run);
        return ExitCode.Ok;
    }

    private static void WarnIfStale(Invocation run)
    {
        if (run.IsOn("--stale"))
            run.Error.WriteLine("The backup holds this manager's local state; the latest changes may be missing.");
    }

    private static async Task WriteAsync(Invocation run, Stream target, CancellationToken ct)
    {
        var request = new BackupRequestDto { Passphrase = Passphrase.ForNew(run) };
        using var api = new ApiClient(run.Address, run.Context.Clock) { Timeout = DownloadTimeout };
        await api.DownloadBackupAsync(request, run.IsOn("--stale"), target, ct);
    }
}
