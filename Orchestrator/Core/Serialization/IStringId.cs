namespace Orchestrator.Core.Serialization;

/// <summary>A typed object ID, written as a plain string. Model IDs are 25 characters of <c>[0-9a-z]</c>.</summary>
public interface IStringId<TSelf> where TSelf : struct, IStringId<TSelf>
{
    string Value { get; }

    static abstract TSelf From(string value);
}
