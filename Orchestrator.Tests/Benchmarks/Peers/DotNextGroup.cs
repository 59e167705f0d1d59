using System.Diagnostics;
using System.Globalization;
using System.Text.Json.Nodes;
using Orchestrator.Tests.Integration.Peers;

namespace Orchestrator.Tests.Benchmarks.Peers;

/// <summary>A DotNext.Net.Cluster group of three members, each in its own process.</summary>
internal sealed class DotNextGroup : IPeerGroup
{
    private const int Members = 3;

    private readonly TemporaryDirectory _directory = new();
    private readonly DotNextSetup[] _setups;
    private readonly Process?[] _processes = new Process?[Members];

    private DotNextGroup(int snapshotEntries)
    {
        ImmutableArray<int> ports = [.. PeerAddresses.FreePorts(DotNextSetup.Address, Members)];
        _setups =
        [
            .. Enumerable.Range(0, Members).Select(at => new DotNextSetup(_directory.Path, at, snapshotEntries, ports)),
        ];
        Apis = [.. _setups.Select(setup => new ApiSocket(setup.Socket))];
    }

    public ImmutableArray<ApiSocket> Apis { get; }

    /// <summary>Completes when a leader is elected.</summary>
    public static async Task<DotNextGroup> StartAsync(int snapshotEntries)
    {
        var group = new DotNextGroup(snapshotEntries);
        try
        {
            PeerCertificates.Write(group._directory.Path, DotNextSetup.Address);
            await group.StartAgainAsync();
            await group.LeaderAsync();
            return group;
        }
        catch (Exception exception)
        {
            await TestContext.Out.WriteLineAsync($"{exception.Message}\n{group.LastWords()}");
            await group.DisposeAsync();
            throw;
        }
    }

    public (string Url, JsonNode Body) Write(string key) => ($"/keys/{key}", new JsonObject());

    public string ReadUrl => "/keys";

    public IEnumerable<string> KeysIn(JsonNode state) => state["keys"]!.AsObject().Select(key => key.Key);

    public int Pid(int member) => _processes[member]!.Id;

    public async Task<int> LeaderAsync(int? but = null) => await Eventually.Get(
        but is null ? "a leader" : "another leader",
        async () =>
        {
            for (var member = 0; member < Members; member++)
            {
                if (member != but && (bool?)(await Apis[member].ReadAsync("/leads")) == true)
                    return member;
            }
            return -1;
        },
        leader => leader >= 0);

    public async Task StartAgainAsync()
    {
        for (var member = 0; member < Members; member++)
            Launch(member);
        foreach (var (api, process) in Apis.Zip(_processes))
        {
            await Eventually.Get("an answer of a member", async () => process!.HasExited
                ? throw new AssertionException($"a member ended with exit code {process.ExitCode}")
                : await api.GetAsync("/leads"), answer => answer.Status == 200);
        }
    }

    /// <summary>Measures commits by the given number of sequential clients in the leader's process.</summary>
    public async Task<(double PerSecond, double Median)> LoadAsync(int clients, TimeSpan time, int bytes)
    {
        var leader = await LeaderAsync();
        var seconds = time.TotalSeconds.ToString(CultureInfo.InvariantCulture);
        var load = await Apis[leader].PostAsync($"/load?clients={clients}&seconds={seconds}&bytes={bytes}", null);
        return ((double)load.Succeeded()["perSecond"]!, (double)load.Json["median"]!);
    }

    public async Task Kill9Async()
    {
        foreach (var process in _processes.OfType<Process>())
            Programs.Kill(process.Id);
        foreach (var process in _processes.OfType<Process>())
            await process.WaitForExitAsync();
    }

    public string LastWords() => string.Concat(_setups.Select(setup => File.Exists(LogOf(setup))
        ? $"--- m{setup.Member}\n{string.Join('\n', File.ReadLines(LogOf(setup)).TakeLast(25))}\n"
        : ""));

    public async ValueTask DisposeAsync()
    {
        await Kill9Async();
        foreach (var process in _processes)
            process?.Dispose();
        foreach (var api in Apis)
            api.Dispose();
        _directory.Dispose();
    }

    private static string LogOf(DotNextSetup setup) => $"{setup.Data}.txt";

    private void Launch(int member)
    {
        _processes[member]?.Dispose();
        var setup = _setups[member];
        var start = new ProcessStartInfo("/bin/sh",
        [
            "-c", $"exec \"$@\" >>'{LogOf(setup)}' 2>&1", "sh", "dotnet", typeof(DotNextMember).Assembly.Location,
            .. setup.Arguments,
        ])
        {
            RedirectStandardInput = true, // the member exits with this process
        };
        // Snapshots are written to TMPDIR and then moved. This keeps them on one disk and cleans up leftovers.
        start.Environment["TMPDIR"] = _directory.Path;
        _processes[member] = Process.Start(start)!;
    }
}
