namespace Orchestrator.Tests.Unit;

/// <summary>The seeds from 1 to the count. The scale <c>sample</c> runs the first quarter.</summary>
[AttributeUsage(AttributeTargets.Parameter)]
internal sealed class SeedsAttribute(int count)
    : RangeAttribute(1, TestScale.Choose(sample: count / 4, all: count, longRun: count));
