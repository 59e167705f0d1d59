namespace Orchestrator.Tests.Unit;

/// <summary>The seeds from 1 to the count. The scale <c>sample</c> runs the first twentieth.</summary>
[AttributeUsage(AttributeTargets.Parameter)]
internal sealed class SeedsAttribute(int count)
    : RangeAttribute(1, TestScale.Choose(sample: Math.Max(1, count / 20), all: count, longRun: count));
