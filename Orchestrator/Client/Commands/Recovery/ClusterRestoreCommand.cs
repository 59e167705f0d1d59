using System.Globalization;
using Orchestrator.Client.Commands.Clustering;
using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Commands.Recovery;

internal static class ClusterRestoreCommand
{
    private static readonly TimeSpan UploadTimeout = TimeSpan.FromMinutes(10);

    public static CliCommand Build() => new(
        "restore", "Restore a cluster from a backup, with this host as its only manager.", RunAsync)
    {
        Examples = ["swarmnet restore cluster.bak", "swarmnet restore --advertise-addr 192.168.1.10 cluster.bak"],
        Usage = ArgumentSyntax.Exactly(1, "FILE|-"),
        Flags =
        [
            Passphrase.Flag,
            Flag.Text("--advertise-addr", "Address advertised to other nodes, IP[:PORT]", "address"),
            Flag.Text("--listen-addr", "Address to listen on (default 0.0.0.0:2377)", "address"),
        ],
    };

    private static async Task RunAsync(Invocation cli, CancellationToken ct)
    {
        var path = cli.Arguments[0];
        await using var backup = path == "-"
            ? cli.Context.OpenInput()
            : UserFile.Read("the backup", path, () => cli.Context.OpenFile(path));
        var request = new RestoreRequestDto
        {
            Passphrase = Passphrase.Existing(cli),
            ListenAddr = cli.Text("--listen-addr"),
            AdvertiseAddr = cli.Text("--advertise-addr"),
        };
        using var api = new ApiClient(cli.Address, cli.Context.Clock) { Timeout = UploadTimeout };
        var result = await api.RestoreBackupAsync(request, backup, ct);
        Write(cli.Error, result);
        if (result.AutoLock)
        {
            cli.Error.WriteLine("Autolock is on, with the key from the time of the backup (swarmnet unlock-key).");
            await UnlockKeyCommand.PrintAsync(cli, ct);
        }
    }

    private static void Write(TextWriter error, RestoreResponseDto result)
    {
        error.WriteLine($"This host (node {result.NodeId}) is now the only manager. Restored the cluster state of "
            + $"{result.TakenAt.UtcDateTime.ToString("yyyy-MM-dd HH:mm:ss", CultureInfo.InvariantCulture)} UTC, with "
            + $"{result.Services} service{(result.Services == 1 ? "" : "s")}.");
        if (result.ForkedAt is { } restoredAt)
            error.WriteLine(FormattableString.Invariant(
                $"Warning: this backup is from a cluster that was itself restored at {restoredAt.UtcDateTime:u}. ")
                + "If that was a rehearsal, run swarmnet leave --force, and restore a backup of the original: "
                + "restic snapshots --host swarmnet-cluster lists its backups without a tag cluster=restored-ID. "
                + "Workers that this state lacks keep their tasks for one hour.");
        error.WriteLine("Workers that know this host's address reconnect; the others must leave and join again.");
        if (result.FormerManagers > 0)
            error.WriteLine($"{result.FormerManagers} former manager{(result.FormerManagers == 1 ? " is a worker" :
                "s are workers")} now: make sure that none of them still runs as a manager of the old cluster.");
        error.WriteLine("Add more managers soon: swarmnet join-token manager");
        if (result.SchedulesHeld)
            error.WriteLine("Scheduled jobs and backups are held. Unless this is a rehearsal, restore the volumes, and "
                + "then run: swarmnet update --resume-schedules");
    }
}
