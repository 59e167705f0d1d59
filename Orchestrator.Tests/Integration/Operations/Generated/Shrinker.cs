namespace Orchestrator.Tests.Integration.Operations.Generated;

/// <summary>Finds a shorter script that still fails. Each replay needs a new cluster, so replays are limited.</summary>
internal sealed class Shrinker(Func<Script, Task<bool>> fails, int maxReplays)
{
    private int _replays;

    /// <param name="script">its last round has failed</param>
    public async Task<Script> ShrinkAsync(Script script)
    {
        // Most failures depend only on the last rounds.
        for (var length = 1; length < script.Rounds.Length; length *= 2)
            script = await ShorterAsync(script, script.Rounds[^length..]);
        for (var chunk = script.Rounds.Length / 2; chunk > 0; chunk /= 2)
            for (var end = script.Rounds.Length - 1; end >= chunk; end -= chunk)
                script = await ShorterAsync(script, script.Rounds.RemoveRange(end - chunk, chunk));
        for (var round = 0; round < script.Rounds.Length; round++)
            foreach (var draw in script.Rounds[round])
                if (script.Rounds[round].Length > 1)
                    script = await ShorterAsync(script, script.Rounds.SetItem(round, script.Rounds[round].Remove(draw)));
        return script;
    }

    private async Task<Script> ShorterAsync(Script script, ImmutableArray<ImmutableArray<Draw>> rounds)
    {
        var candidate = script with { Rounds = rounds };
        return _replays++ < maxReplays && await fails(candidate) ? candidate : script;
    }
}
