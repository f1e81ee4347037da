from dashboard.cli.jobs import list_facts


def test_message_is_split_between_sentences_but_not_inside_a_path() -> None:
    facts = ["Restored 1 of 1 znode to /St. Louis.", "2 znodes are skipped.", "This keeps /St. Louis/No. 5, ….", "End."]
    report = {"differences": [{"path": "No. 5"}]}
    job = {"kind": "subtree.restore", "path": "/St. Louis", "parameters": {}, "report": report}
    assert list_facts(job | {"message": " ".join(facts)}) == facts
