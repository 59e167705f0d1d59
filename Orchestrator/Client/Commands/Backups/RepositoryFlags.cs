using System.CommandLine;
using Orchestrator.Client.Commands.Volumes;
using Orchestrator.Core.Names;

namespace Orchestrator.Client.Commands.Backups;

internal static class RepositoryFlags
{
    public static Option[] Create() =>
    [
        Flag.Text("--repository", "restic repository: an absolute folder or s3:https://HOST/BUCKET", "location"),
        Flag.Text("--password-secret", "Secret with the repository's password", "secret"),
        Flag.Text("--access-key-secret", "Secret with the S3 access key ID", "secret"),
        Flag.Text("--secret-key-secret", "Secret with the S3 secret access key", "secret"),
        Flag.Text("--region", "S3 region, if the server needs one", "name"),
        Flag.Text("--repository-ca", "PEM file with the CA certificates of the S3 server", "path"),
    ];

    public static bool AreGiven(Invocation cli) => Create().Any(flag => cli.IsGiven(flag.Name));

    public static BackupRepositoryDto? Read(Invocation cli) => AreGiven(cli) ? Apply(cli, new()) : null;

    /// <summary>Overrides the old settings with the flags. A folder repository drops the old S3 settings.</summary>
    public static BackupRepositoryDto Apply(Invocation cli, BackupRepositoryDto old)
    {
        var location = cli.Text("--repository") ?? old.Location;
        var kept = location.StartsWith('/') ? new BackupRepositoryDto { PasswordSecret = old.PasswordSecret } : old;
        return new BackupRepositoryDto
        {
            Location = location,
            PasswordSecret = cli.Text("--password-secret") ?? kept.PasswordSecret,
            AccessKeySecret = cli.Text("--access-key-secret") ?? kept.AccessKeySecret,
            SecretKeySecret = cli.Text("--secret-key-secret") ?? kept.SecretKeySecret,
            Region = cli.Text("--region") ?? kept.Region,
            CaCertificates = cli.Text("--repository-ca") is { } path ? ReadCa(cli, path) : kept.CaCertificates,
        };
    }

    /// <returns>the volume's name; empty for the cluster state</returns>
    public static string VolumeOrCluster(Invocation cli) => (cli.Arguments, cli.IsOn("--cluster")) switch
    {
        ([], true) => "",
        ([{ Length: > 0 } name], false) => SlotTemplates.Normalize(cli.VolumeName(name)),
        _ => throw CliException.Usage("give either the name of a volume or --cluster"),
    };

    public static IReadOnlyList<string>? Command(Invocation cli)
    {
        if (cli.Text("--command") is not { } text)
            return null;
        var words = cli.Read("--command", text, ShellWords.SplitPosix);
        return words is [_, ..] ? words : throw CliException.Usage("--command is empty");
    }

    /// <summary>An empty path removes the certificates.</summary>
    private static string ReadCa(Invocation cli, string path) => path.Length == 0
        ? ""
        : UserFile.Read("the CA certificates", $"--repository-ca {path}",
            () => UserFile.NonEmpty(TextFile.Decode(cli.Context.ReadFile(path))));
}
