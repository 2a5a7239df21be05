def response: {id: .body.id};
