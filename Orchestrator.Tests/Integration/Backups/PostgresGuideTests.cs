using System.Diagnostics;

namespace Orchestrator.Tests.Integration.Backups;

/// <summary>Runs the guides for PostgreSQL 17 and 18. The S3 server runs on the lab's client.</summary>
internal abstract class PostgresGuideTests : ManualTests
{
    protected const string ArchiveGuide = "point-in-time.md";

    private const string S3Name = "client.lab.test";
    private const string S3Address = "192.0.2.10";

    private static readonly TimeSpan BlockLimit = TimeSpan.FromMinutes(15);

    private SeaweedServer? _s3;

    private string S3Folder => $"{Lab.Directory}/s3";

    [TearDown]
    public async Task StopS3Async()
    {
        if (_s3 is not null)
            await _s3.DisposeAsync();
        _s3 = null;
    }

    protected async Task StartAsync(int hosts)
    {
        if (Programs.Find("micromamba") is null)
            Assert.Ignore("needs micromamba");
        await StartClusterAsync(hosts);
        await LoadImagesAsync("pitr");
    }

    /// <summary>Deploys the sample, with the database on the last host.</summary>
    /// <param name="settings">variables of the sample, as shell words</param>
    protected async Task SetUpArchiveAsync(string settings = "")
    {
        await RunAsync($"""
            cp -a {Programs.RepositoryRoot}/samples/postgres-pitr/. .
            mkdir {S3Folder}
            openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN={S3Name} \
              -addext subjectAltName=DNS:{S3Name} -keyout {S3Folder}/s3.key -out {S3Folder}/s3.crt
            cp {S3Folder}/s3.crt ca
            """);
        await StartS3Async();
        await AwaitAsync(
            $"curl -s --noproxy '*' --cacert ca/s3.crt -X PUT -w '%{{http_code}}' --aws-sigv4 aws:amz:us-east-1:s3 "
            + $"-u {SeaweedServer.AccessKey}:{SeaweedServer.SecretKey} -H 'x-amz-content-sha256: UNSIGNED-PAYLOAD' "
            + $"https://{S3Name}/backups", "^200$");
        if (Cluster.Hosts > 1)
            await RunAsync("swarmnet node update --availability pause host1");

        // A scheduled job would make `volume reset` fail by chance.
        var never = "'BACKUP_SCHEDULE=0 0 29 2 *' 'CHECK_SCHEDULE=0 0 29 2 *'";
        await FollowAsync(
            $"export AWS_ACCESS_KEY_ID={SeaweedServer.AccessKey} AWS_SECRET_ACCESS_KEY={SeaweedServer.SecretKey}\n"
            + BlocksOf(ArchiveGuide, "Restore PostgreSQL to any second")[0]
                .Replace("s3.example.com", $"{S3Name} {never} {settings}"));
    }

    protected async Task StartS3Async() => _s3 = await SeaweedServer.StartAsync(
        S3Folder, S3Address, ReservedPort.Next(SeaweedServer.PortCount), [.. Lab.Command, "client"],
        "-s3.port.https=443", "-s3.cert.file=s3.crt", "-s3.key.file=s3.key");

    protected Task<string> QueryAsync(string sql) => RunAsync($"swarmnet exec pg_db psql app -Atqc \"{sql}\"");

    protected async Task<string> FollowAsync(string block) => (await TryFollowAsync(block)).Succeeded();

    /// <summary>A block with a build or a restore needs longer than a single command.</summary>
    protected async Task<ProgramResult> TryFollowAsync(string block)
    {
        var start = new ProcessStartInfo(Shell[0], [.. Shell[1..], "bash", "-ec", $"PATH=~:$PATH; cd; {block}"]);
        var result = await Programs.RunAsync(start, BlockLimit);
        await TestContext.Out.WriteLineAsync($"{block}\n{result}");
        return result;
    }
}
