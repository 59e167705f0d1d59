using System.Security.Cryptography;

namespace Orchestrator.Core.Primitives;

/// <summary>Random numbers in [0, 1) for jitter.</summary>
/// <param name="next">replaces the secure source in tests</param>
public sealed class Randomness(Func<double>? next = null)
{
    private const int Steps = 1 << 30;

    public double Next() => next?.Invoke() ?? RandomNumberGenerator.GetInt32(Steps) / (double)Steps;
}
