using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Commands.Recovery;

internal static class ClusterBackup
{
    private static readonly TimeSpan DownloadTimeout = TimeSpan.FromMinutes(10);

    public static CliCommand Build() => new(
        "backup", "Write the cluster's state to an encrypted file: services, nodes, tokens and the CA.", RunAsync)
    {
        Examples = ["swarmnet backup cluster.bak", "swarmnet backup --passphrase-file /root/phrase - | ssh h 'cat >b'"],
        Usage = ArgumentSyntax.Exactly(1, "FILE|-"),
        Flags =
        [
            Passphrase.Flag,
            Flag.Switch("--force", "Replace the file if it exists", "-f"),
            Flag.Switch("--stale", "Back up this manager's local state, even if there is no leader"),
        ],
    };

    private static async Task RunAsync(Invocation cli, CancellationToken ct)
    {
        var path = cli.Arguments[0];
        if (path != "-")
        {
            using var file = cli.Context.CreateFile(path, cli.IsOn("--force"));
            await WriteAsync(cli, file.Stream, ct);
            file.Publish();
            cli.Error.WriteLine($"Backup written to {path}. Keep the passphrase: it is required to restore.");
        }
        else if (cli.Context.OutIsTerminal)
            throw CliException.Usage(
                "cannot write a backup to a terminal", null, "Specify a file, or pipe the output to a program.");
        else
        {
            await using var output = cli.Context.OpenOutput();
            await WriteAsync(cli, output, ct);
            await output.FlushAsync(ct);
        }
        if (cli.IsOn("--stale"))
            cli.Error.WriteLine("The backup holds this manager's local state; the latest changes may be missing.");
    }

    private static async Task WriteAsync(Invocation cli, Stream target, CancellationToken ct)
    {
        var request = new BackupRequestDto { Passphrase = Passphrase.ForNew(cli) };
        using var api = new ApiClient(cli.Address, cli.Context.Clock) { Timeout = DownloadTimeout };
        await api.DownloadBackupAsync(request, cli.IsOn("--stale"), target, ct);
    }
}
