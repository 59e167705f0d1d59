using System.Text.Json.Nodes;

namespace Orchestrator.Tests.Integration.Operations;

/// <summary>The etcd sample and its client. Keys are 8 digits, which the JSON API accepts as base64.</summary>
internal sealed class Etcd(Site site) : IDisposable
{
    public const string Service = "kv_etcd";
    public const string Deploy = "RELEASE=$(date +%s) swarmnet stack deploy -q -c kv.yaml -c kv.override.yaml kv";
    public const string VolumeTemplate = "'etcd-data-{{.Task.Slot}}'";

    public static readonly string[] Volumes = ["etcd-data-1", "etcd-data-2", "etcd-data-3"];

    private readonly HttpClient _client = site.Lab.Client.Http(TimeSpan.FromSeconds(3));

    public WriteLedger Ledger { get; } = new();

    /// <summary>The writes that every member is known to have. An acknowledgement needs only two members.</summary>
    public ImmutableHashSet<int> Replicated { get; private set; } = [];

    public Task WriteAsync(int number) =>
        PostAsync(Site.Hosts[number % Site.Hosts.Length], "put", $$"""{"key":"{{number:D8}}"}""");

    public async Task DeleteAsync(int number) =>
        await PostAsync((await HostsAsync())[0], "deleterange", $$"""{"key":"{{number:D8}}"}""");

    public async Task<int[]> HostsAsync(int manager = Site.ProjectHost)
    {
        var nodes = await site.ReadAsync(
            $"swarmnet service ps {Service} --filter desired-state=running" + " --format '{{.Node}}'", manager);
        return [.. nodes.Select(Site.HostOf).Distinct()];
    }

    public async Task VerifyAsync()
    {
        await Ledger.WaitForWriteAsync("etcd");
        var required = Ledger.Required;
        var members = await Site.PollAsync("the keys of three members",
            async () => await Task.WhenAll((await HostsAsync()).Select(
                host => PostAsync(host, "range", """{"key":"AA==","range_end":"AA=="}"""))),
            responses => responses.Length == Volumes.Length);
        foreach (var member in members)
            WriteLedger.RequireNone(required.Except(KeysOf(member)), "acknowledged keys that an etcd member lacks");
        Replicated = required;
        site.Transcript.Add($"found all {required.Count} keys on each member");
    }

    /// <summary>Starts a separate etcd from the snapshot, because a member must not return to an older log.</summary>
    public async Task VerifyBackupAsync(string volume, string snapshot, ImmutableHashSet<int> required)
    {
        var name = $"check-{snapshot}";
        await site.EnsureAsync($"swarmnet volume restore --from {volume} --snapshot {snapshot} --node host4 {name}");
        await site.RunAsync($"swarmnet service create -q --name {name} --mount source={name},target=/data "
            + "quay.io/coreos/etcd:v3.5.16 etcd --data-dir /data/etcd --force-new-cluster");
        var keys = await site.ReadAsync($"swarmnet exec {name} etcdctl get '' --prefix -w json");
        WriteLedger.RequireNone(required.Except(KeysOf(keys[0])), $"keys that snapshot {snapshot} of {volume} lacks");
        await site.RunAsync($"swarmnet service rm {name}");
    }

    /// <summary>The steps of the sample's README.</summary>
    public async Task ReplaceMemberAsync(string volume)
    {
        const string member = $"swarmnet exec {Service} etcdctl member";
        var name = volume.Replace("-data", "");
        var lost = (await site.ReadAsync($"{member} list")).Single(line => line.Contains(name));
        await site.EnsureAsync($"{member} remove {lost.Split(',')[0]}");
        await site.EnsureAsync($"{member} add {name} --peer-urls http://{name}:2380");
        await site.EnsureAsync($"echo ETCD_STATE=existing >>.env && {Deploy} --detach");
        await site.EnsureAsync($"swarmnet volume reset {volume}");
    }

    public void Dispose() => _client.Dispose();

    private static IEnumerable<int> KeysOf(string response) =>
        (JsonNode.Parse(response)!["kvs"]?.AsArray() ?? []).Select(pair => int.Parse((string)pair!["key"]!, null));

    private async Task<string> PostAsync(int host, string method, string body)
    {
        using var content = new StringContent(body);
        using var response = await _client.PostAsync($"http://{site.Lab.Address(host)}:2379/v3/kv/{method}", content);
        return await response.EnsureSuccessStatusCode().Content.ReadAsStringAsync();
    }
}
