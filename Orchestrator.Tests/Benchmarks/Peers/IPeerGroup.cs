using System.Text.Json.Nodes;

namespace Orchestrator.Tests.Benchmarks.Peers;

/// <summary>Three members, each a process with a disk, that share keys: whoever's consensus it is.</summary>
internal interface IPeerGroup : IAsyncDisposable
{
    /// <summary>One a member.</summary>
    ImmutableArray<ApiSocket> Apis { get; }

    /// <summary>What is posted to put a key. It is made once, or never.</summary>
    (string Url, JsonNode Body) Write(string key);

    /// <summary>
    /// Where a member shows what it has applied, but not before that is all that was committed when it was asked.
    /// </summary>
    string ReadUrl { get; }

    /// <param name="state">as the member showed it: of all members the same text, when they agree</param>
    IEnumerable<string> KeysIn(JsonNode state);

    /// <summary>The process.</summary>
    int Pid(int member);

    /// <param name="but">not this one, and it is not asked</param>
    Task<int> LeaderAsync(int? but = null);

    /// <summary>All at once.</summary>
    Task Kill9Async();

    /// <summary>All, after they were killed. Completes when each answers.</summary>
    Task StartAgainAsync();

    /// <summary>The end of each log.</summary>
    string LastWords();
}
