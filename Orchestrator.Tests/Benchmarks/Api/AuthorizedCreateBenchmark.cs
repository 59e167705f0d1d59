using System.Diagnostics;
using System.Text.Json.Nodes;
using Orchestrator.Tests.Integration.Access;
using Orchestrator.Tests.Support.Upgrades;

namespace Orchestrator.Tests.Benchmarks.Api;

/// <summary>
/// Service creates by root, by a deployer, and by a deployer over TLS, against creates by root in the previous release.
/// The rounds alternate, and each has a new daemon.
/// </summary>
[Explicit, Category("Benchmark"), NonParallelizable]
internal sealed class AuthorizedCreateBenchmark
{
    private const int Clients = 8;
    private static readonly int Rounds = BenchmarkSize.Of(7, smoke: 1);
    private static readonly int Creates = BenchmarkSize.Of(500, smoke: 3);

    [Test]
    public async Task Creates_with_authorization_and_audit()
    {
        var baseline = Environment.GetEnvironmentVariable("SWARMNET_BENCH_BASELINE") ?? ReleasedVersion.Require(ReleasedVersion.Previous);
        List<double> before = [], socket = [], token = [], tls = [];
        for (var round = 0; round < Rounds; round++)
        {
            before.Add(await RateAsync(new DaemonSetup { Program = baseline }, credential: null));
            socket.Add(await RateAsync(new DaemonSetup(), credential: null));
            token.Add(await RateAsync(new DaemonSetup(), "token"));
            tls.Add(await RateAsync(UserAccessTests.WithTls, "certificate"));
        }
        Figures.Report("api.baseline_creates_per_s", Figures.Median(before), "1/s");
        foreach (var (name, rates) in new[] { ("audited", socket), ("authorized", token), ("authorized_tls", tls) })
            Figures.Report($"api.{name}_creates_to_baseline", Figures.Median([.. rates.Zip(before, (rate, old) => rate / old)]), "ratio");
    }

    /// <summary>With a label, as every service of a stack has.</summary>
    private static string Spec(string name)
    {
        var spec = ServiceSpecs.Service(name, 0, "sleep", "600");
        spec["Labels"] = new JsonObject { ["com.docker.stack.namespace"] = "bench" };
        return spec.ToJsonString();
    }

    /// <param name="credential">null for root on the socket; a token is sent on the socket too</param>
    private static async Task<double> RateAsync(DaemonSetup setup, string? credential)
    {
        await using var daemon = await DaemonProcess.StartAsync(setup);
        await daemon.InitAsync();
        var issued = credential is null ? null : (await daemon.Api.PostAsync("/swarmnet/v1/users", JsonNode.Parse(
            $$"""{"Name":"dev","Roles":["deployer"],"Credential":{"Kind":"{{credential}}"} }"""))).Succeeded();
        using var client = credential == "certificate" ? TlsClient.For(UserAccessTests.TlsPortOf(daemon), issued!) : ApiSocket.Connect(daemon.Socket);
        if (credential == "token")
            client.DefaultRequestHeaders.Add(Orchestrator.Manager.Api.Http.ApiAuthenticator.TokenHeader, (string)issued!["Token"]!);
        await CreateAsync("warm", Creates / 3);
        var start = Stopwatch.GetTimestamp();
        await CreateAsync("timed", Creates);
        return Clients * Creates / Stopwatch.GetElapsedTime(start).TotalSeconds;

        Task CreateAsync(string name, int count) => Task.WhenAll(Enumerable.Range(0, Clients).Select(async number =>
        {
            for (var i = 0; i < count; i++)
                TestUsers.Expect(201, await client.CallAsync(
                    "POST", "/services/create", Spec($"{name}-{number}-{i}")));
        }));
    }
}
