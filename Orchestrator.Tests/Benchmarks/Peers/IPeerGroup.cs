using System.Text.Json.Nodes;

namespace Orchestrator.Tests.Benchmarks.Peers;

/// <summary>A replicated key store on any consensus implementation: three processes, each with a disk.</summary>
internal interface IPeerGroup : IAsyncDisposable
{
    /// <summary>One socket per member.</summary>
    ImmutableArray<ApiSocket> Apis { get; }

    /// <summary>The POST request that puts a key. It takes effect at most once.</summary>
    (string Url, JsonNode Body) Write(string key);

    /// <summary>Returns a member's state once every entry committed before the request has been applied.</summary>
    string ReadUrl { get; }

    /// <param name="state">a member's response; members that agree return identical text</param>
    IEnumerable<string> KeysIn(JsonNode state);

    int Pid(int member);

    /// <param name="but">a member to exclude; it is not queried</param>
    Task<int> LeaderAsync(int? but = null);

    /// <summary>Kills all members at once.</summary>
    Task Kill9Async();

    /// <summary>Restarts all members after a kill. Completes when each responds.</summary>
    Task StartAgainAsync();

    /// <summary>The tail of each member's log.</summary>
    string LastWords();
}
