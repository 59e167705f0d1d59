namespace Orchestrator.Tests.Unit.Raft.Log;

/// <summary>Corrupts files.</summary>
internal static class Damages
{
    /// <summary>For each byte: flips one bit, runs the check and restores the file.</summary>
    public static void EachByte(string path, Action<int> check)
    {
        var intact = File.ReadAllBytes(path);
        for (var at = 0; at < intact.Length; at++)
        {
            Flip(path, at);
            check(at);
            File.WriteAllBytes(path, intact);
        }
    }

    public static void Flip(string path, int at)
    {
        var bytes = File.ReadAllBytes(path);
        bytes[at] ^= (byte)(1 << (at % 8));
        File.WriteAllBytes(path, bytes);
    }
}
