using System.Diagnostics;

namespace Orchestrator.Tests.Integration.Backups;

/// <summary>SeaweedFS as an S3 server on one address, without telemetry. Its data outlives it.</summary>
internal sealed class SeaweedServer(Process process, IReadOnlyList<int> ports) : IAsyncDisposable
{
    public const string AccessKey = "test-access-key";
    public const string SecretKey = "test-secret-key";

    /// <summary>The first one is the S3 port.</summary>
    public const int PortCount = 8;

    private static readonly string[] Parts = ["s3", "master", "volume", "filer"];

    /// <param name="prefix">runs a command in the server's network</param>
    public static async Task<SeaweedServer> StartAsync(
        string directory, string address, IReadOnlyList<int> ports, string[] prefix, params string[] more)
    {
        Directory.CreateDirectory(directory);
        await File.WriteAllTextAsync($"{directory}/s3.json", $$"""
            {"identities":[{"name":"test","actions":["Admin","Read","Write","List"],
              "credentials":[{"accessKey":"{{AccessKey}}","secretKey":"{{SecretKey}}"}]}]}
            """);
        string[] command =
        [
            .. prefix, "sh", "-c", """cd "$0" && exec "$@" >>log 2>&1""", directory, await LabTools.RequireAsync("weed"),
            "server", $"-dir={directory}", $"-ip={address}", "-master.telemetry=false", "-master.peers=none",
            "-master.volumeSizeLimitMB=64", "-volume.max=40", "-volume.minFreeSpace=1MiB", "-s3", "-s3.config=s3.json",
            "-s3.port.iceberg=0", $"-s3.localSocket={directory}/s3.sock", $"-filer.localSocket={directory}/filer.sock",
            .. Parts.SelectMany((part, i) => new[] { $"-{part}.port={ports[2 * i]}", $"-{part}.port.grpc={ports[(2 * i) + 1]}" }),
            .. more,
        ];
        var server = new SeaweedServer(Process.Start(command[0], command[1..]), ports);
        try
        {
            string[] probe = [.. prefix, "curl", "-s", "--noproxy", "*", "-m", "2", $"http://{address}:{ports[0]}/"];
            await Eventually.Get("the S3 port", () => Programs.RunAsync(probe[0], probe[1..]), result => result.ExitCode == 0);
            return server;
        }
        catch
        {
            await server.DisposeAsync();
            await TestContext.Out.WriteLineAsync(await File.ReadAllTextAsync($"{directory}/log"));
            throw;
        }
    }

    public async ValueTask DisposeAsync()
    {
        process.Kill(entireProcessTree: true);
        await process.WaitForExitAsync();
        process.Dispose();
        for (var i = 0; i < Parts.Length; i++)
            File.Delete($"/tmp/seaweedfs-{Parts[i]}-grpc-{ports[(2 * i) + 1]}.sock");
    }
}
