namespace Orchestrator.Manager.Sessions.Networks;

/// <summary>Sends one node the changes of the cluster's route table, and tracks which version it has applied.</summary>
/// <remarks>Each update is a numbered <see cref="NetworkUpdate"/>: first the full state, then deltas.</remarks>
internal sealed class SessionNetworks
{
    private readonly Lock _gate = new();

    /// <summary>Unacknowledged updates, each with the table that it was built from.</summary>
    private readonly Queue<SentUpdate> _sent = new();
    private RouteView _view = RouteView.Empty;
    private ulong _number;
    private TableMark _compared;
    private TableMark _applied;

    /// <summary>The <see cref="RouteTable.Version"/> up to which the node has applied all relevant changes.</summary>
    public ulong AppliedVersion
    {
        get
        {
            lock (_gate)
                return _applied.Version;
        }
    }

    /// <summary>The index of the state up to which the node has applied all relevant changes.</summary>
    public ulong AppliedIndex
    {
        get
        {
            lock (_gate)
                return _applied.Index;
        }
    }

    public bool IsBehind(RouteTable table)
    {
        lock (_gate)
            return _number > 0 && _compared.Version < table.Version;
    }

    /// <returns>the next update; null if there is nothing to send</returns>
    public NetworkUpdate? Next(RouteTable table, Node self)
    {
        lock (_gate)
        {
            var next = new RouteView(table.Routes, table.NetworksFor(self.Id));
            var isFirst = _number == 0;
            var update = GatewayFilter.For(self.Id, _view, next);
            var mustSend = isFirst || !update.IsEmpty || _view.Routes.DataPort != next.Routes.DataPort
                || _view.Routes.OpenPorts != next.Routes.OpenPorts;
            (_view, _compared) = (next, new(table.Version, table.State.Index));
            if (mustSend)
                _sent.Enqueue(new SentUpdate(++_number, _compared));
            else if (_sent.Count == 0)
                _applied = _compared;
            if (!mustSend)
                return null;
            return update with { Complete = isFirst, AppliesTo = _number - 1, ResultsIn = _number, Self = self.Number };
        }
    }

    public void Acknowledge(ulong number)
    {
        lock (_gate)
        {
            while (_sent.TryPeek(out var oldest) && oldest.Number <= number)
                _applied = _sent.Dequeue().Table;
            // The tables compared since then had no changes for this node.
            if (_sent.Count == 0)
                _applied = _compared;
        }
    }

    private readonly record struct SentUpdate(ulong Number, TableMark Table);

    private readonly record struct TableMark(ulong Version, ulong Index);
}
