namespace Orchestrator.Core.Model;

/// <summary>An optional UTC time in 8 bytes; a nullable <see cref="DateTimeOffset"/> takes 24.</summary>
internal readonly record struct PackedTime
{
    /// <summary>The ticks plus one, so that the default value means null.</summary>
    private readonly long _value;

    public PackedTime(DateTimeOffset? time) => _value = time is { } present ? present.UtcTicks + 1 : 0;

    public DateTimeOffset? Value => _value == 0 ? null : new DateTimeOffset(_value - 1, TimeSpan.Zero);
}
